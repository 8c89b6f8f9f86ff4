import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// Keeps the state of the shards that have moved away, and fetches that of the shards that arrive.
///
/// The next holder asks for a parcel page by page, and names its epoch. It gets the parcel only if
/// the engine rules out a holder in between.
final class ShardParcels: Sendable {
  private struct Parcel {
    let shard: String
    let epoch: UInt64
    let bytes: [UInt8]
    var requestCount: Int = 0
  }

  private let node: Node
  private let ring: LockRing
  private let question: ClusterQuestion<[UInt8], [UInt8]>
  private let parcels: Locked<[LockID: Parcel]> = Locked([:])
  private let removals: Waiters = Waiters()

  static var sizeLimit: Int { 1 << 30 }
  private static var pageSize: Int { 524_288 }
  /// How long a parcel waits for the next request.
  private static var patience: Duration { .seconds(10) }

  init(name: String, node: Node, ring: LockRing) {
    (self.node, self.ring) = (node, ring)
    question = ClusterQuestion("grapevine.state:\(LockID(prefix: ring.prefix, key: name).rawValue)")
  }

  func report(_ reason: String, of shard: String) {
    node.log.write(.warning, "a shard's state didn't move", ["shard": shard, "reason": reason])
  }
}

// MARK: The former holder

extension ShardParcels {
  /// Answers the next holders during `body`, and then until they have all parcels.
  func serve(during body: () async throws -> Void) async throws {
    let token = try node.answer(question) { [self] request, _ in
      var reader = WireReader(0..<request.count)
      let id = LockID(rawValue: try reader.varint(request.span))
      let epoch = try reader.varint(request.span)
      return page(of: id, at: try reader.count(request.span, limit: Self.sizeLimit), for: epoch)
    }
    ring.lastWork.withLock { $0 = waitUntilFetched }
    var failure: (any Error)?
    do { try await body() } catch { failure = error }
    await waitUntilFetched()
    ring.lastWork.withLock { $0 = nil }
    token.cancel()
    let shards = parcels.withLock { exchange(&$0, with: [:]) }.map(\.value.shard).sorted()
    if let first = shards.first, !node.hub.isClosed {
      report("no other server runs, so the state of \(shards.count) shards ends here", of: first)
    }
    if let failure { throw failure }
  }

  /// Keeps a shard's state for the next holder; nil withdraws it.
  func store(_ bytes: [UInt8]?, under lock: OwnershipLock) {
    let id = lock.ticket.lock
    change(id) { $0 = bytes.map { Parcel(shard: lock.key, epoch: lock.epoch, bytes: $0) } }
    guard bytes != nil else { return }
    Task.detached { [weak self, loop = node.loop] in
      await lock.waitForEnd()
      var (lastCount, isKept): (Int, Bool) = (0, true)
      while isKept {
        await loop.sleep(for: Self.patience)
        var isDropped = false
        isKept = false
        self?.change(id) { parcel in
          guard let count = parcel?.requestCount, parcel?.epoch == lock.epoch else { return }
          isKept = count > exchange(&lastCount, with: count)
          if !isKept { (parcel, isDropped) = (nil, true) }
        }
        if isDropped { self?.report("no next holder has asked for it", of: lock.key) }
      }
    }
  }

  /// Waits until no parcel or no successor is left, even if the task is cancelled.
  @Sendable private func waitUntilFetched() async {
    let wait = Task { await removals.wait(for: parcels.withLock { $0.isEmpty }) }
    let watch = Task {
      await ring.waitUntilAlone()
      wait.cancel()
    }
    await wait.value
    watch.cancel()
  }

  /// Returns a parcel's size and its page at `offset`, or no bytes if `epoch` doesn't get it.
  private func page(of id: LockID, at offset: Int, for epoch: UInt64) -> [UInt8] {
    guard let parcel = parcels.withLock({ $0[id] }), offset <= parcel.bytes.count,
      epoch > parcel.epoch
    else { return [] }
    let page = parcel.bytes[offset...].prefix(Self.pageSize)
    let isNext = node.runtime.inspectEngine { engine, _ in
      offset > 0 || engine.isNext(epoch, after: parcel.epoch, of: id)
    }
    change(id) {
      if isNext, page.endIndex < parcel.bytes.count { $0?.requestCount += 1 } else { $0 = nil }
    }
    guard isNext else {
      report("another server may have held the shard in between", of: parcel.shard)
      return []
    }
    var size: [UInt8] = []
    size.appendVarint(UInt64(parcel.bytes.count))
    return size + page
  }

  private func change(_ id: LockID, _ body: (inout Parcel?) -> Void) {
    parcels.withLock { body(&$0[id]) }
    removals.wake()
  }
}

// MARK: The next holder

extension ShardParcels {
  /// Returns the state that the shard's former holder has left for this lock, and that holder.
  func fetch(for lock: OwnershipLock) async -> (bytes: [UInt8], sender: MemberID)? {
    let id = lock.ticket.lock
    // This node gets the lock again if its successor has gone meanwhile.
    let own = parcels.withLock { $0[id] != nil } ? node.id : nil
    let former = node.runtime.inspectEngine { engine, _ in engine.formerHolder(of: id) }
    for sender in [own, former].compactMap(\.self) {
      do {
        if let bytes = try await fetch(for: lock, from: sender) { return (bytes, sender) }
      } catch {
        if (error as? NodeError)?.callFailure?.reason != .noListener {
          report("\(error)", of: lock.key)
        }
      }
    }
    return nil
  }

  private func fetch(for lock: OwnershipLock, from sender: MemberID) async throws -> [UInt8]? {
    var (bytes, size): ([UInt8], Int) = ([], 0)
    repeat {
      let request: [UInt8] = [lock.ticket.lock.rawValue, lock.epoch, UInt64(bytes.count)]
        .reduce(into: []) { $0.appendVarint($1) }
      let answer = try await node.ask(question, request, to: sender.name)
      guard !answer.isEmpty, lock.isHeld else { return nil }
      var reader = WireReader(0..<answer.count)
      size = try reader.count(answer.span, limit: Self.sizeLimit)
      guard reader.remaining == min(size - bytes.count, Self.pageSize) else { return nil }
      bytes += answer[reader.offset...]
    } while bytes.count < size
    return bytes
  }
}
