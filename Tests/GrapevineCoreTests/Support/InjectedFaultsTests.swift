import GrapevineCore
import Testing

@Suite struct `Injected faults` {
  @Test func `are off by default`() {
    let quirks = InjectedFaults()
    for site in InjectedFaults.Site.allCases { #expect(quirks.count(of: site) == 0) }
  }

  @Test func `have unique names, and so do mutations`() {
    let sites = InjectedFaults.Site.allCases.map(\.rawValue)
    #expect(Set(sites).count == sites.count && sites.count >= 8)
    let faults = Mutation.allCases.map(\.rawValue)
    #expect(Set(faults).count == faults.count && faults.count >= 10)
    #expect(Set(Mutation.allCases.map(\.reason)).count == faults.count)
  }
}
