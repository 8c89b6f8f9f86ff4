// Exposes the state of replication, so that the simulator and tests can check its limits.
extension Replication {
  /// The memory that partial snapshots use, in bytes.
  var stagedSize: Int { antiEntropy.stagedSize }
  /// The number of tracked exchanges and pulls.
  var exchangeCount: Int { antiEntropy.exchanges.count + flow.pulls.count }
  /// The number of pings of neighbors that await their ack.
  var openPingCount: Int { flow.link.pingCount }

  func stalls(_ node: LocalNode) -> [ReplicaStall] { flow.pulls.gaps.stalls(node) }

  func verifyLimits(
    of configuration: GossipConfiguration,
    _ node: borrowing LocalNode
  ) throws(BrokenInvariant) {
    let counts: [(name: String, count: Int, limit: Int)] = [
      ("exchanges", antiEntropy.exchanges.count, ExchangeTable.limit),
      ("bytes of partial snapshots", stagedSize, configuration.remoteStateLimit),
      ("pulls", flow.pulls.count, LinkMonitor.neighborLimit),
      ("gaps", flow.pulls.gaps.count, Gaps.limit),
      ("pings of neighbors", flow.link.pingCount, LinkMonitor.pingLimit),
      ("transfers", antiEntropy.answers.transfers.count, Transfers.limit),
      ("parcels", antiEntropy.answers.parcels.count, Transfers.limit),
      ("held offers", writes.offers.count, HeldOffers.limit),
      ("early sections", antiEntropy.earlySections.count, EarlySections.limit),
      ("bytes of early sections", antiEntropy.earlySections.size, EarlySections.sizeLimit),
      ("bytes of previews", previews.size, Previews.sizeLimit),
      ("unacknowledged submissions", writes.upload.count, Upload.limit),
      ("sections in pieces", antiEntropy.pieces.count, PieceAssembly.limit),
    ]
    for (name, count, limit) in counts { try require(count <= limit, "\(count) \(name)") }
    let streamCount = node.streams.count { $0.phase == .exchanging }
    try require(
      antiEntropy.syncs.count == streamCount,
      "\(antiEntropy.syncs.count) exchanges on \(streamCount) streams"
    )
  }
}
