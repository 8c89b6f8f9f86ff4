import GrapevineCore
import GrapevineTransport

/// Counts and logs values that fail to decode.
///
/// It logs only the first failure per member and type, so that no member can flood the log.
final class DecodingFailures: Sendable {
  private struct Source: Hashable {
    let member: MemberID
    let type: ObjectIdentifier
  }

  /// The maximum number of sources remembered; the set is cleared when it would exceed this.
  private static var sourceLimit: Int { 4_096 }

  private let log: NodeLog
  private let state = Locked((count: 0, logged: Set<Source>()))

  init(log: NodeLog) { self.log = log }

  var count: Int { state.withLock { $0.count } }

  /// Records that a member's value for the key or topic `name` failed to decode as `type`.
  func record(_ error: any Error, type: Any.Type, of name: String, from member: MemberID) {
    let source = Source(member: member, type: ObjectIdentifier(type))
    let isFirst = state.withLock { state in
      state.count += 1
      if state.logged.count >= Self.sourceLimit, !state.logged.contains(source) {
        state.logged = []
      }
      return state.logged.insert(source).inserted
    }
    let cause = "the member's values don't decode as \(type)"
    log.problems.record(Problem(.decoding, member.name, cause: cause), .recurring)
    guard isFirst else { return }
    log.write(
      .warning,
      "skipped a value that does not decode",
      [
        "member": "\(member)", "name": name, "type": "\(type)",
        "reason": String("\(error)".prefix(512)),
      ]
    )
  }
}

/// Decodes values from members, and reports failures to `DecodingFailures`.
struct ReportingDecoder<Value: Sendable>: Sendable {
  private let codec: Codec<Value>
  private let failures: DecodingFailures

  init(_ codec: Codec<Value>, hub: NodeHub) {
    self.codec = codec
    failures = hub.decodingFailures
  }

  /// Decodes a value of the key or topic `name`.
  func decode(_ bytes: [UInt8], of name: String, from member: MemberID) throws -> Value {
    do {
      return try decodeQuietly(bytes)
    } catch {
      failures.record(error, type: Value.self, of: name, from: member)
      throw error
    }
  }

  /// Decodes a value without reporting a failure.
  func decodeQuietly(_ bytes: [UInt8]) throws -> Value {
    do { return try codec.decode(bytes) } catch { throw UndecodableValue(error) ?? error }
  }

  func decode(_ message: ClusterMessage) throws -> Value {
    try decode(message.payload, of: message.topic, from: message.sender)
  }
}
