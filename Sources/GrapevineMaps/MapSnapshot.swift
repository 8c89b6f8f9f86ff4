package import GrapevineCore
import GrapevineHashing

/// All records of a map, as a program stores them and as a member publishes them in a checkpoint.
package struct MapSnapshot: Sendable {
  package let name: String
  /// The time of the snapshot; no stamp is later.
  package let clock: UInt64
  /// A key without a record counts as deleted at this time.
  package let horizon: UInt64
  package let records: [(key: NameKey, record: MapRecord)]

  private static var magic: [UInt8] { Array("GVMAP".utf8) }
  private static var format: UInt8 { 1 }
  static var checksumSize: Int { 8 }
}

extension MapSnapshot {
  package var bytes: [UInt8] {
    var bytes = Self.magic + [Self.format]
    bytes.appendText(name)
    bytes.appendFixed(clock, size: 8)
    bytes.appendVarint(clock - horizon)
    for (key, record) in records {
      bytes.appendText(key.name)
      bytes.appendVarint(clock - record.stamp)
      bytes.appendVarint(record.value.map { UInt64($0.count) + 1 } ?? 0)
      bytes += record.value ?? []
    }
    bytes.appendFixed(XXH64.hash(bytes), size: Self.checksumSize)
    return bytes
  }

  package init(_ bytes: [UInt8]) throws(MapRefusal) {
    let (start, end) = (Self.magic.count + 1, bytes.count - Self.checksumSize)
    guard bytes.starts(with: Self.magic), end >= start else {
      throw MapRefusal("these bytes are no snapshot: pass exactly what snapshot() has returned")
    }
    guard bytes[start - 1] == Self.format else {
      throw MapRefusal("the snapshot has format \(bytes[start - 1]): a later release must read it")
    }
    var (content, rest) = (WireReader(start..<end), WireReader(end..<bytes.count))
    guard (try? rest.fixed(bytes.span, size: Self.checksumSize)) == XXH64.hash(bytes[..<end]),
      let snapshot = try? Self.read(bytes.span, &content)
    else { throw MapRefusal("the snapshot is cut short or damaged: its checksum or form is wrong") }
    self = snapshot
  }

  private static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader)
    throws(MalformedDatagram) -> MapSnapshot
  {
    let (name, clock) = try (readText(bytes, &reader), reader.fixed(bytes, size: 8))
    let horizon = try clock - min(clock, reader.varint(bytes))
    var records: [(key: NameKey, record: MapRecord)] = []
    while !reader.isAtEnd {
      let key = NameKey(name: try readText(bytes, &reader))
      let stamp = try clock - min(clock, reader.varint(bytes))
      let size = try reader.count(bytes, limit: reader.remaining)
      let value = size == 0 ? nil : copy(bytes, try reader.skip(size - 1))
      records.append((key, MapRecord(stamp: stamp, value: value)))
    }
    return MapSnapshot(name: name, clock: clock, horizon: horizon, records: records)
  }

  private static func readText(_ bytes: Span<UInt8>, _ reader: inout WireReader)
    throws(MalformedDatagram) -> String
  {
    let size = try reader.count(bytes, limit: reader.remaining)
    return String(decoding: copy(bytes, try reader.skip(size)), as: UTF8.self)
  }
}
