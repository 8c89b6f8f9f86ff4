// Lets this node's outbound sync streams download one at a time.
extension AntiEntropy {
  /// Returns when a stream stops keeping others waiting, unless it makes progress.
  ///
  /// A slow link has long pauses, so the timeout grows with the time that the download has run.
  func stallTime(of session: StreamSession) -> Instant {
    var timeout = Download.stallTimeout
    if let index = indexOfSync(on: session.id) {
      guard let start = syncs[index].download?.startedAt, !syncs[index].hasReceivedDone else {
        return .zero
      }
      timeout = max(timeout, session.progressAt.since(start))
    }
    return session.progressAt.advanced(by: timeout)
  }

  /// Returns whether a stream is bringing state, which packets would only repeat.
  func isDownloading(_ node: borrowing LocalNode) -> Bool {
    node.clock < busyUntil(node)
  }

  /// Returns whether a download has kept receiving for long, as it does on a slow link.
  func isDownloadingSlowly(_ node: borrowing LocalNode) -> Bool {
    node.clock.advanced(by: Download.stallTimeout) < busyUntil(node)
  }

  /// Returns whether a stream may still bring state; on a slow link, even a stalled one may.
  func awaitsStream(on link: LinkState, _ node: borrowing LocalNode) -> Bool {
    node.streams.contains { [now = node.clock] in
      !$0.isInbound && $0.purpose == .sync && (link != .free || now < stallTime(of: $0))
    }
  }

  /// Returns when the last of the current downloads stalls, unless it makes progress.
  private func busyUntil(_ node: borrowing LocalNode) -> Instant {
    var time = Instant.zero
    for sync in syncs {
      if let session = node.streams.find(sync.stream) { time = max(time, stallTime(of: session)) }
    }
    return time
  }

  /// Records bytes that a stream has received, which may be far from a whole section.
  mutating func recordReceived(_ size: Int, on id: StreamID, _ node: inout LocalNode) {
    guard let index = indexOfSync(on: id), var download = syncs[index].download,
      !syncs[index].hasSentDone
    else { return }
    if download.staleSize < Download.staleSizeLimit {
      node.streams.recordProgress(at: node.clock, on: id)
    }
    download.unreportedSize += size
    // The peer may have handed all its data to the kernel long ago, and would time out.
    if download.unreportedSize >= Streams.progressSize { download.keepAlive(id, &node) }
    syncs[index].download = download
  }

  /// Gives the turn to a waiting stream if no other is downloading, and returns that stream.
  mutating func nextDownload(_ node: inout LocalNode) -> StreamID? {
    turnDueAt = .never
    guard let next = syncs.firstIndex(where: { $0.download?.isWaiting == true }) else { return nil }
    let busyUntil = busyUntil(node)
    guard busyUntil > node.clock else {
      syncs[next].download?.startedAt = node.clock
      node.streams.recordProgress(at: node.clock, on: syncs[next].stream)
      return syncs[next].stream
    }
    turnDueAt = busyUntil
    for index in syncs.indices where syncs[index].download?.isWaiting == true {
      let stream = syncs[index].stream
      syncs[index].download?.keepAlive(stream, &node)
      turnDueAt = min(turnDueAt, syncs[index].download?.keepAliveAt ?? .never)
    }
    return nil
  }
}
