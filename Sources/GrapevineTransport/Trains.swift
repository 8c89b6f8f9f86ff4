internal import Glibc
import GrapevineCore

/// Groups a batch of datagrams into *trains*, each of which passes through the kernel as one.
///
/// The datagrams of a train have one destination and one size, but the last may be shorter.
struct Trains {
  struct Train {
    let destination: Endpoint
    let size: Int
    var count: Int = 1
    var isOpen: Bool
  }

  private(set) var all: [Train] = []
  /// For each datagram, its train and its place in it.
  private(set) var places: [(train: Int, index: Int)] = []
  private var hasOpened: Bool = false

  /// The sizes that begin a train; small datagrams seldom come in long runs.
  private static var sizes: ClosedRange<Int> { 1_024...16_384 }
  /// The most bytes of a train, which must fit in one IP packet.
  private static var byteLimit: Int { 65_000 }

  mutating func removeAll() {
    all.removeAll(keepingCapacity: true)
    places.removeAll(keepingCapacity: true)
    hasOpened = false
  }

  /// Adds a datagram behind the earlier ones to its destination.
  mutating func add(size: Int, to destination: Endpoint, mayJoin: Bool) {
    guard hasOpened, let last = all.lastIndex(where: { $0.destination == destination }),
      all[last].isOpen, 1...all[last].size ~= size
    else {
      let isOpen = mayJoin && Self.sizes.contains(size)
      places.append((all.count, 0))
      all.append(Train(destination: destination, size: size, isOpen: isOpen))
      return hasOpened = hasOpened || isOpen
    }
    places.append((last, all[last].count))
    all[last].count += 1
    all[last].isOpen = size == all[last].size && (all[last].count + 1) * size <= Self.byteLimit
  }
}

/// The control message that gives the size of a train's datagrams.
struct TrainControl<Size: FixedWidthInteger> {
  var header: cmsghdr = cmsghdr()
  var size: Size = 0
}

/// The socket options and control messages for trains, which Linux has had since 4.18 and 5.0.
enum TrainOption {
  static var level: CInt { CInt(IPPROTO_UDP) }
  /// The kernel's `UDP_SEGMENT`.
  static var send: CInt { 103 }
  /// The kernel's `UDP_GRO`.
  static var receive: CInt { 104 }
}
