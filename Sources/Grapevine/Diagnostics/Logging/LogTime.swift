import Glibc
import GrapevineTransport

/// A wall-clock timestamp, formatted for log lines and HTTP headers.
package struct LogTime: Sendable {
  private let milliseconds: UInt64

  package init(millisecondsSince1970 milliseconds: UInt64) {
    self.milliseconds = milliseconds
  }

  /// Returns the current wall-clock time.
  package static func now() -> LogTime {
    LogTime(millisecondsSince1970: WallClock.millisecondsSince1970())
  }
}

extension LogTime: CustomStringConvertible {
  /// The time in ISO 8601 format and UTC, such as `2026-12-19T19:12:21.007Z`.
  package var description: String {
    let parts = parts
    let year = Self.padded(parts.tm_year + 1_900, 4)
    let date = [parts.tm_mon + 1, parts.tm_mday].map { "-" + Self.padded($0, 2) }.joined()
    let time = [parts.tm_hour, parts.tm_min, parts.tm_sec].map { Self.padded($0, 2) }
    let fraction = Self.padded(CInt(milliseconds % 1_000), 3)
    return "\(year)\(date)T\(time.joined(separator: ":")).\(fraction)Z"
  }

  /// The time in HTTP date format, such as `Sat, 19 Dec 2026 19:12:21 GMT`.
  package var httpDate: String {
    let parts = parts
    let day = "Sun Mon Tue Wed Thu Fri Sat".split(separator: " ")[Int(parts.tm_wday)]
    let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")
    let time = [parts.tm_hour, parts.tm_min, parts.tm_sec].map { Self.padded($0, 2) }
    return "\(day), \(Self.padded(parts.tm_mday, 2)) \(months[Int(parts.tm_mon)]) "
      + "\(parts.tm_year + 1_900) \(time.joined(separator: ":")) GMT"
  }

  private var parts: tm {
    var (seconds, parts) = (time_t(milliseconds / 1_000), tm())
    gmtime_r(&seconds, &parts)
    return parts
  }

  private static func padded(_ number: CInt, _ width: Int) -> String {
    let digits = String(number)
    return String(repeating: "0", count: max(0, width - digits.count)) + digits
  }
}
