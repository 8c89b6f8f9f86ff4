internal import GrapevineCore
internal import GrapevineTransport

/// A bounded queue that passes packets from any thread to the loop, which sends them through
/// tunnels.
///
/// A thread that adds packets to an empty mailbox must wake the loop.
final class TunnelMailbox: Sendable {
  /// A framed packet and its destination.
  struct Packet {
    let destination: Endpoint
    let frame: [UInt8]
  }

  private struct State {
    var packets: [Packet] = []
    var byteCount = 0
  }

  private let state = Locked(State())
  private let limit: Int

  init(limit: Int) {
    self.limit = limit
  }
}

extension TunnelMailbox {
  /// Adds the packets of `outbox`, dropping any that exceed the byte limit.
  ///
  /// Returns whether the mailbox was empty before, and the number of dropped packets.
  func put(_ outbox: DatagramOutbox) -> (wasEmpty: Bool, droppedCount: Int) {
    var packets: [Packet] = []
    packets.reserveCapacity(outbox.count)
    outbox.forEach { destination, bytes in
      packets.append(Packet(destination: destination, frame: TunnelFormat.frame(bytes)))
    }
    return state.withLock { state in
      let wasEmpty = state.packets.isEmpty
      var dropped = 0
      for packet in packets {
        guard state.byteCount + packet.frame.count <= limit else {
          dropped += 1
          continue
        }
        state.byteCount += packet.frame.count
        state.packets.append(packet)
      }
      return (wasEmpty, dropped)
    }
  }

  /// Removes and returns all packets.
  func drain() -> [Packet] {
    state.withLock { state in
      var packets: [Packet] = []
      swap(&packets, &state.packets)
      state.byteCount = 0
      return packets
    }
  }
}
