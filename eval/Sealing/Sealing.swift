import Glibc
import Grapevine
import GrapevineCommandLine
import GrapevineCore
import GrapevineEncryption
import GrapevineTransport

/// Measures the single-core cost of sealing and opening packets, using the same code as a node.
///
/// The first argument is the minimum rate in packets per second. The program exits with 1 if an
/// algorithm is slower than that, and with 2 in a build without the `Encryption` trait.
@main
enum Sealing {
  static func main() throws {
    #if Encryption
      let minimumRate = CommandLine.arguments.dropFirst().first.flatMap { Double($0) } ?? 0
      var isFastEnough = true
      for algorithm in SealingKey.Algorithm.allCases {
        let ring = try Keyring(.random(algorithm: algorithm))
        for size in [26, 300, 1_200] {
          let bench = Bench(ring: ring, size: size)
          let cost = try bench.run(.whole)
          let rate = 1e9 / (cost.sealing + cost.opening)
          print(
            "\(algorithm.rawValue), packets of \(size) bytes: "
              + "sealing \(text(cost.sealing)), opening \(text(cost.opening)), "
              + "\(NumberText.fixed(rate, 0)) packets/s; "
              + "rejecting a forged packet \(text(try bench.run(.forged).opening)), "
              + "one from an invented session \(text(try bench.run(.madeUp).opening))"
          )
          isFastEnough = isFastEnough && rate >= minimumRate
        }
      }
      if !isFastEnough { exit(1) }
    #else
      print("this build has no encryption; use:")
      print("swift run -c release --traits Encryption --scratch-path .build-encryption sealing")
      exit(2)
    #endif
  }
}

#if Encryption
  extension Sealing {
    private static func text(_ nanoseconds: Double) -> String {
      "\(NumberText.fixed(nanoseconds / 1_000, 2)) µs"
    }
  }

  /// Sends sealed packets over a loopback socket, and times how long sealing and opening take.
  ///
  /// The times exclude the system calls.
  private struct Bench {
    let ring: Keyring
    let size: Int
    private static let batches = 2_000

    enum Kind {
      case whole
      /// A packet from a known session, with an invalid authentication tag.
      case forged
      case madeUp
    }

    /// Returns the processor time per packet, in nanoseconds.
    func run(_ kind: Kind) throws -> (sealing: Double, opening: Double) {
      let sender = NodeSealing(sealer: ring, mode: .require, label: "prod")
      let receiver = NodeSealing(sealer: ring, mode: .require, label: "prod")
      let loopback = Endpoint(ipv4: 0x7F00_0001, port: 0)
      let sockets = try (DatagramSocket(bind: loopback), DatagramSocket(bind: loopback))
      let outbox = DatagramOutbox()
      let inbox = DatagramInbox()
      var opener = PacketOpener()
      var packet: [UInt8] = []
      PacketHeader(kind: .push, label: 1, sender: MemberKey(rawValue: 7)).write(to: &packet)
      packet += [UInt8](repeating: 42, count: size - packet.count)
      var times = (sealing: UInt64(0), opening: UInt64(0))
      var count = 0
      var random = Xoshiro256(seed: 1)
      for batch in 0..<Self.batches {
        for _ in 0..<DatagramOutbox.batchSize {
          _ = outbox.append { bytes in
            bytes += packet
            return sockets.1.boundEndpoint
          }
        }
        let start = MachineClock.processorTime
        sender.seal(outbox)
        times.sealing += MachineClock.processorTime.since(start).nanoseconds
        if kind != .whole, batch > 0 { corrupt(outbox, kind, &random) }
        var metrics = TransportMetrics()
        outbox.send(through: sockets.0, counting: &metrics)
        try inbox.receive(from: sockets.1)
        let openStart = MachineClock.processorTime
        opener.open(inbox, receiver)
        times.opening += MachineClock.processorTime.since(openStart).nanoseconds
        guard kind == .whole || batch == 0 || opener.packets.isEmpty else {
          throw CommandError("a forged packet was opened")
        }
        count += inbox.count
      }
      let total = Double(Self.batches * DatagramOutbox.batchSize)
      let opened = receiver.metrics.withLock { $0.packetsOpened }
      guard count == Int(total), kind != .whole || opened == count else {
        throw CommandError("\(opened) of \(count) packets were opened")
      }
      return (Double(times.sealing) / total, Double(times.opening) / total)
    }

    private func corrupt(_ outbox: DatagramOutbox, _ kind: Kind, _ random: inout Xoshiro256) {
      outbox.rewrite { old, new in
        new += copy(old, 0..<old.count)
        new[new.count - 1] ^= 1
        if kind == .madeUp {
          new.overwrite(at: new.count - old.count + 16, random.index(1 << 30), size: 4)
        }
        return true
      }
    }
  }
#endif
