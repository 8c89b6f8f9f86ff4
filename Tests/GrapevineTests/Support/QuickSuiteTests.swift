import TestSupport
import Testing

/// Tests the check by which `makeNode` chooses its timers.
@Suite struct QuickSuiteTests {
  @Test func `A test without the trait is quick`() { #expect(!isInSlowTest) }

  @Test(.slow) func `A test with the trait is slow`() { #expect(isInSlowTest) }
}
