import Foundation
import Grapevine

struct StaleEpoch: Error {}

/// Opens a file that all servers append to.
func openShared(_ path: String) throws -> FileHandle {
  let descriptor = open(path, O_RDWR | O_APPEND | O_CREAT, 0o600)
  guard descriptor >= 0 else { throw CocoaError(.fileWriteUnknown) }
  return FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
}

/// The carts of one shard, saved in a shared file that takes 20 ms for each access.
///
/// A record counts only if no earlier record has a higher epoch. That fences without a file lock,
/// which a paused server would keep.
actor CartShard {
  /// The size divides a page, so that a kill can't tear a record.
  private static let recordSize = 64
  private static let oneWay = Duration.milliseconds(10)

  let lock: OwnershipLock
  private let file: FileHandle
  private var highestEpoch: UInt64 = 0
  private var itemCounts: [String: Int] = [:]

  init(_ lock: OwnershipLock) async throws {
    self.lock = lock
    file = try openShared(lock.key)
    try await Task.sleep(for: Self.oneWay)
    for cart in try append("") { itemCounts[cart, default: 0] += 1 }
    try await Task.sleep(for: Self.oneWay)
  }

  /// Returns the number of items from memory, so that outdated state shows in the answer.
  func add(_ item: String, to cart: String) async throws -> Int {
    try await Task.sleep(for: Self.oneWay)
    _ = try append("\(cart) \(item)")
    let count = itemCounts[cart, default: 0] + 1
    itemCounts[cart] = count
    try await Task.sleep(for: Self.oneWay)
    return count
  }

  /// Appends a record, and returns the cart of each item that was saved since the last call.
  private func append(_ text: String) throws -> [String] {
    let start = try file.offset()
    let record = "\(lock.epoch) \(text)".utf8
    let padding = repeatElement(UInt8(ascii: " "), count: Self.recordSize - 1 - record.count)
    try file.write(contentsOf: Array(record) + padding + "\n".utf8)
    let end = try file.offset()
    try file.seek(toOffset: start)
    var carts: [String] = []
    for line in Array(try file.read(upToCount: Int(end - start)) ?? Data()).split(separator: 10) {
      let words = line.split(separator: 32).map { String(decoding: $0, as: UTF8.self) }
      guard let epoch = UInt64(words[0]), epoch >= highestEpoch else { continue }
      highestEpoch = epoch
      if words.count > 1 { carts.append(words[1]) }
    }
    guard highestEpoch == lock.epoch else {
      lock.renew(above: highestEpoch)
      throw StaleEpoch()
    }
    return carts
  }
}
