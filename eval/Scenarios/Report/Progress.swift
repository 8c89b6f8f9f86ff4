internal import GrapevineCommandLine
package import GrapevineCore

/// Prints the progress of a measurement to standard error.
///
/// Nothing is printed for the first two seconds. A terminal shows a single line that is updated at
/// most ten times a second. Other outputs get a new line every ten seconds.
package final class Progress {
  private let isTerminal: Bool
  private let clock: () -> Instant
  private let write: (String) -> Void
  private var nextReportAt: Instant
  private var isLineOpen = false
  /// Text printed before each message, to name the current part of a larger measurement.
  package var prefix = ""

  /// Creates a progress reporter for a measurement that starts now.
  package init(
    isTerminal: Bool = StandardError.isTerminal,
    clock: @escaping () -> Instant = { MachineClock.now },
    write: @escaping (String) -> Void = StandardError.write
  ) {
    self.isTerminal = isTerminal
    self.clock = clock
    self.write = write
    nextReportAt = clock() + .seconds(2)
  }

  /// Prints `text` if the next report is due.
  package func report(_ text: @autoclosure () -> String) {
    let now = clock()
    guard now >= nextReportAt else { return }
    nextReportAt = now + (isTerminal ? .milliseconds(100) : .seconds(10))
    isLineOpen = isTerminal
    write(isTerminal ? "\r\u{1B}[K\(prefix)\(text())" : "\(prefix)\(text())\n")
  }

  /// Erases the progress line, so that results start on a clean line.
  package func finish() {
    guard isLineOpen else { return }
    isLineOpen = false
    write("\r\u{1B}[K")
  }
}
