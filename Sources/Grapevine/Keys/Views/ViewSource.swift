import GrapevineCore
import GrapevineTransport

/// Decides what a typed view (`LiveView`) contains: the matching keys of the available members.
///
/// Each read fetches the changed members and keys from the engine and applies them to the view's
/// index. Values that fail to decode are left out.
final class ViewSource<Value: Sendable>: SnapshotSource {
  let reader: FeedReader
  private let members: ViewMembers
  private let decoder: ReportingDecoder<Value>
  private let index: Locked<ViewIndex<Value>>

  init(_ selection: ViewFeed.Selection, of members: ViewMembers, codec: Codec<Value>, node: Node) {
    (reader, self.members) = (FeedReader(selection, node: node), members)
    decoder = ReportingDecoder(codec, hub: node.hub)
    let prefixSize = if case .prefix(let prefix) = selection { prefix.utf8.count } else { 0 }
    index = Locked(ViewIndex(prefixSize: prefixSize))
  }

  var latest: LiveView<Value>.Snapshot { index.withLock { $0.snapshot } }

  var current: LiveView<Value>.Snapshot {
    index.withLock { index in
      if reader.feed.hasChanges { catchUp(&index) }
      return index.snapshot
    }
  }

  private func catchUp(_ index: inout ViewIndex<Value>) {
    let decode: ViewIndex<Value>.Decode = {
      try self.decoder.decode($0.value, of: $0.key, from: $1)
    }
    for update in reader.read(known: index.memberNames) {
      switch update {
      case .unknown(let name), .ended(let name, _): index.remove(name)
      case .entries(_, let member, _)
      where !member.isLive || member.isLeaving && members == .staying:
        index.remove(member.name)
      case .entries(let entries, let member, isWhole: true):
        index.replaceEntries(of: member.id, in: member.zone, with: entries, decode: decode)
      case .entries(let entries, let member, _):
        index.apply(entries, of: member.id, in: member.zone, decode: decode)
      }
    }
    reader.feed.recordSize(index.snapshot.count)
  }
}
