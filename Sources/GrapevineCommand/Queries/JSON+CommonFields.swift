internal import Grapevine
internal import GrapevineCommandLine

/// Adds the fields that the `--json` output of all commands shares.
extension JSON {
  /// Returns the object with the common fields of `--json` lines added.
  ///
  /// Every line gets `event` and `timestamp`. A line about a member also gets `member`, and each
  /// value that isn't UTF-8 gets `base64`.
  func withCommonFields(event: String, at time: LogTime = .now()) -> JSON {
    let common: JSON = ["event": event, "timestamp": "\(time)", "member": string("name")]
    let missing = common.members.filter { member($0.name) == nil && $0.value != .null }
    return JSON.object(members + missing).withBase64
  }

  private var withBase64: JSON {
    switch self {
    case .array(let elements): return .array(elements.map(\.withBase64))
    case .object(let members):
      let object = JSON.object(members.map { ($0.name, $0.value.withBase64) })
      return string("hex") == nil ? object : object.adding(["base64": Base64.text(of: valueBytes)])
    default: return self
    }
  }
}
