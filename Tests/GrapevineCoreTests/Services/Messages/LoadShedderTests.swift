import GrapevineCore
import Testing

struct LoadShedderTests {
  @Test func `A queue sheds only after a timeout, and only calls with such timeouts`() {
    var shedder = LoadShedder()
    func admits(after wait: Double, timeout: Double) -> Bool {
      shedder.admits(
        queuedAt: .zero,
        deadline: .zero + .seconds(timeout),
        now: .zero + .seconds(wait)
      )
    }
    #expect(admits(after: 0.9, timeout: 1) && !admits(after: 1, timeout: 1))
    #expect(!admits(after: 0.2, timeout: 1) && admits(after: 0.1, timeout: 1))
    #expect(admits(after: 9, timeout: 10))
  }
}
