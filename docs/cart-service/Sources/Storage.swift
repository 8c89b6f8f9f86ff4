import Foundation
import Grapevine
import NIOCore
import NIOPosix

/// Counters in a folder that all servers share; it stands in for a database with transactions.
struct Storage {
  struct StaleEpoch: Error {
    let highest: UInt64
  }

  private struct Table: Codable {
    var epoch: UInt64 = 0
    var counts: [String: Int] = [:]
  }

  let folder: URL

  /// Changes the counters of a lock's key, unless a later holder has used them.
  @discardableResult
  func update(
    under lock: OwnershipLock,
    _ change: @escaping @Sendable (inout [String: Int]) -> Void = { _ in }
  ) async throws -> [String: Int] {
    do {
      return try await NIOThreadPool.singleton.runIfActive {
        try transaction(on: folder.appending(path: lock.key)) { table in
          guard lock.epoch >= table.epoch else { throw StaleEpoch(highest: table.epoch) }
          table.epoch = lock.epoch
          change(&table.counts)
        }
      }
    } catch let error as StaleEpoch {
      lock.renew(above: error.highest)
      throw error
    }
  }

  private func transaction(on file: URL, _ body: (inout Table) throws -> Void) throws -> [String:
    Int]
  {
    let guardFile = open(file.path + ".lock", O_CREAT | O_RDWR, 0o600)
    guard guardFile >= 0 else { throw IOError(errnoCode: errno, reason: file.path) }
    defer { close(guardFile) }
    guard flock(guardFile, LOCK_EX) == 0 else { throw IOError(errnoCode: errno, reason: file.path) }
    var table = Table()
    if FileManager.default.fileExists(atPath: file.path) {
      table = try JSONDecoder().decode(Table.self, from: Data(contentsOf: file))
    }
    try body(&table)
    try JSONEncoder().encode(table).write(to: file, options: .atomic)
    return table.counts
  }
}
