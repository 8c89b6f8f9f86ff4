public import GrapevineCore
import GrapevineTransport

/// Changes a node's encryption mode, and publishes its encryption status to the cluster.
extension Node {
  /// Whether the node encrypts, and whether it accepts unencrypted traffic; nil if it has no
  /// ``Configuration/sealer``.
  public var sealingMode: SealingMode? { sealing?.mode }

  /// Counts of packets and streams encrypted, decrypted and refused since the node started; nil if
  /// it has no ``Configuration/sealer``.
  package var sealingMetrics: SealingMetrics? { sealing?.metrics.withLock { $0 } }

  /// Changes whether the node encrypts, and whether it accepts unencrypted traffic.
  ///
  /// The new mode applies from the next packet on.
  ///
  /// To turn encryption on in a running cluster, set ``/GrapevineCore/SealingMode/accept`` on all
  /// nodes, then ``/GrapevineCore/SealingMode/seal`` on all, then
  /// ``/GrapevineCore/SealingMode/require``. Before each step, check that all members have
  /// completed the previous step: ``/GrapevineCore/Member/sealing`` shows each member's mode. The
  /// last step closes unencrypted streams, which are then reopened.
  ///
  /// - Throws: ``NodeError`` with the code `invalidConfiguration` if the node has no
  ///   ``Configuration/sealer``, or `closed` if the node was closed.
  public func setSealingMode(_ mode: SealingMode) throws(NodeError) {
    guard let sealing else {
      throw NodeError(
        .invalidConfiguration,
        value: mode.rawValue,
        reason: "the node has no sealer: set `sealer` in its configuration and restart it"
      )
    }
    guard !hub.isClosed else { throw .closed(name) }
    sealing.mode = mode
    Self.publish(sealing, runtime)
    log.write(.info, "changed sealing", ["to": mode.rawValue])
  }

  /// Republishes the sealing status whenever the encryption keys change, until the node is closed.
  func observeSealingKeys() {
    guard let sealing else { return }
    // Capture weakly: the sealer may outlive the node, and must not retain it.
    sealing.sealer.observeKeys { [weak runtime, weak hub, weak sealing] in
      guard let runtime, let hub, let sealing, !hub.isClosed else { return false }
      Self.publish(sealing, runtime)
      return true
    }
    // Publish once now, because the keys may have changed since the engine was created.
    Self.publish(sealing, runtime)
  }

  /// Publishes the node's sealing status to the other members.
  ///
  /// The status is read under the engine's lock, so concurrent calls publish the latest value last.
  private static func publish(_ sealing: NodeSealing, _ runtime: NodeRuntime) {
    runtime.withEngine { engine, now in
      // This fails only if the node has left or lost its name; then there is no need to publish.
      _ = try? engine.publish(sealing.published, now: now)
    }
  }
}
