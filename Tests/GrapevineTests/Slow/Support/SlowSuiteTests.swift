import TestSupport
import Testing

/// Tests the check by which `makeNode` chooses its timers.
@Suite struct SlowSuiteTests {
  @Test func `A test in the folder Slow is slow`() { #expect(isInSlowTest) }
}
