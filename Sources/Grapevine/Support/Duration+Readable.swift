import GrapevineCore

extension Duration {
  /// The duration for a message, such as `5.6 s` or `250 ms`.
  package var readable: String {
    let milliseconds = wholeNanoseconds / 1_000_000
    guard milliseconds >= 1_000 else { return "\(milliseconds) ms" }
    let tenths = (milliseconds + 50) / 100
    return tenths % 10 == 0 ? "\(tenths / 10) s" : "\(tenths / 10).\(tenths % 10) s"
  }
}
