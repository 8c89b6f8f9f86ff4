import Foundation
import GRDB
import Grapevine

/// Counters in an SQLite database that all servers share; WAL mode needs them on one host.
actor Storage {
  struct StaleEpoch: Error {
    let highest: UInt64
  }

  private static let schema = """
    CREATE TABLE IF NOT EXISTS fences (name TEXT PRIMARY KEY, epoch BIGINT NOT NULL);
    CREATE TABLE IF NOT EXISTS counts
      (shard TEXT, name TEXT, count BIGINT, PRIMARY KEY (shard, name));
    """
  private static let fence = """
    INSERT INTO fences (name, epoch) VALUES ($1, $2)
    ON CONFLICT (name) DO UPDATE
    SET epoch = CASE WHEN fences.epoch < $2 THEN $2 ELSE fences.epoch END
    RETURNING epoch;
    """

  private let file: URL
  private var connection: DatabaseQueue?

  init(folder: URL) { file = folder.appending(path: "carts.sqlite") }

  /// Returns the counters of a lock's key, which former holders can then no longer change.
  func load(under lock: OwnershipLock) async throws -> [String: Int] {
    try await transaction(under: lock) { database in
      let query = "SELECT name, count FROM counts WHERE shard = ?"
      let rows = try Row.fetchAll(database, sql: query, arguments: [lock.key])
      return Dictionary(uniqueKeysWithValues: rows.map { ($0["name"], $0["count"]) })
    }
  }

  func set(_ name: String, to count: Int, under lock: OwnershipLock) async throws {
    try await transaction(under: lock) {
      try $0.execute(
        sql: "REPLACE INTO counts VALUES (?, ?, ?)",
        arguments: [lock.key, name, count]
      )
    }
  }

  /// Runs `body` in a transaction, unless a later holder of the lock has used the database.
  private func transaction<Value: Sendable>(
    under lock: OwnershipLock,
    _ body: @escaping @Sendable (Database) throws -> Value
  ) async throws -> Value {
    do {
      return try await connect().write { database in
        let epochs = try UInt64.fetchAll(
          database,
          sql: Self.fence,
          arguments: [lock.key, lock.epoch]
        )
        guard epochs[0] == lock.epoch else { throw StaleEpoch(highest: epochs[0]) }
        return try body(database)
      }
    } catch let error as StaleEpoch {
      lock.renew(above: error.highest)
      throw error
    }
  }

  /// Connects on first use, so that a server without its database runs, but isn't ready.
  func connect() throws -> DatabaseQueue {
    if let connection { return connection }
    var configuration = GRDB.Configuration()
    (configuration.busyMode, configuration.journalMode) = (.timeout(5), .wal)
    let new = try DatabaseQueue(path: file.path, configuration: configuration)
    // With GRDB's default for WAL mode, a power cut could lose the last commits.
    try new.writeWithoutTransaction { try $0.execute(sql: "PRAGMA synchronous = FULL") }
    try new.write { try $0.execute(sql: Self.schema) }
    connection = new
    return new
  }
}
