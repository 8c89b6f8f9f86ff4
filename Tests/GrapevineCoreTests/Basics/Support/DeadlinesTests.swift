import GrapevineCore
import Testing

@Suite struct DeadlinesTests {
  @Test func `An empty table has no deadline`() {
    var deadlines = Deadlines()
    #expect(deadlines.earliest() == .never)
    #expect(deadlines.popDue(at: .never) == nil)
  }

  @Test(arguments: [UInt64(1), 2, 3, 4, 5])
  func `The table matches a simple model under random deadline changes`(_ seed: UInt64) {
    var generator = Xoshiro256(seed: seed)
    var deadlines = Deadlines()
    var model: [Int: Instant] = [:]
    for _ in 0..<2_000 {
      let item = Int(generator.next() % 40)
      let time = Instant(nanoseconds: generator.next() % 1_000)
      switch generator.next() % 4 {
      case 0:
        deadlines.set(.never, for: item)
        model[item] = nil
      case 1:
        let least = model.values.min() ?? .never
        let due = deadlines.popDue(at: time)
        #expect((due != nil) == (least <= time))
        if let due { #expect(model.removeValue(forKey: due) == least) }
      default:
        deadlines.set(time, for: item)
        model[item] = time
      }
      // Ask a copy, so that the table keeps its replaced deadlines.
      var copy = deadlines
      let earliest = model.values.min() ?? .never
      #expect(copy.earliest() == earliest)
      #expect(deadlines.next <= earliest)
    }
  }
}
