package import GrapevineCore

/// The enclosing requests that hold their key's turn, outermost first.
///
/// A call that comes back to one of those keys must not wait for that turn. The chain travels as
/// the first field of the call's context.
package struct CallChain: Sendable, Equatable {
  /// The most requests that a chain remembers; it forgets the outermost first.
  package static let limit: Int = 16
  private static let fieldName: [UInt8] = Array("grapevine-chain\0".utf8)

  private var calls: [CallID] = []

  package init(context: [UInt8] = []) {
    guard !context.isEmpty, context.starts(with: Self.fieldName) else { return }
    calls = context.dropFirst(Self.fieldName.count).prefix { $0 != 0 }
      .split(separator: UInt8(ascii: ",")).suffix(Self.limit)
      .compactMap { CallID(String(decoding: $0, as: UTF8.self), radix: 16) }
  }

  package var isEmpty: Bool { calls.isEmpty }

  package func contains(_ call: CallID) -> Bool { calls.contains(call) }

  func intersects(_ others: Set<CallID>) -> Bool { calls.contains(where: others.contains) }

  package mutating func append(_ call: CallID) { calls = calls.suffix(Self.limit - 1) + [call] }

  /// Returns a call's context: this chain, and then as many of the trace's fields as fit.
  package func context(withTrace trace: [UInt8]) -> [UInt8] {
    guard !calls.isEmpty else { return trace }
    let list = calls.map { String($0, radix: 16) }.joined(separator: ",")
    let all = (Self.fieldName + list.utf8 + [0] + trace).prefix(CallMessage.contextSizeLimit)
    let ends = all.indices.filter { all[$0] == 0 }
    return Array(all[...ends[ends.count / 2 * 2 - 1]])
  }
}
