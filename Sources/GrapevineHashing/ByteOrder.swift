/// Compares two strings by their UTF-8 bytes, like `memcmp`.
///
/// `String`'s own comparison uses canonical equivalence, so strings with different bytes can be
/// equal.
///
/// - Returns: A negative number if `first` sorts first, 0 if the bytes are equal, and a positive
///   number otherwise.
/// - Complexity: O(length of the common prefix).
public func compareBytes(_ first: String, _ second: String) -> Int {
  let result = first.utf8.withContiguousStorageIfAvailable { bytes in
    second.utf8.withContiguousStorageIfAvailable { others in
      compareBytes(UnsafeRawBufferPointer(bytes), UnsafeRawBufferPointer(others))
    }
  }
  if let result, let result { return result }
  // A bridged string may not have contiguous UTF-8 storage.
  if first.utf8.elementsEqual(second.utf8) { return 0 }
  return first.utf8.lexicographicallyPrecedes(second.utf8) ? -1 : 1
}

private func compareBytes(_ bytes: UnsafeRawBufferPointer, _ others: UnsafeRawBufferPointer) -> Int
{
  let count = min(bytes.count, others.count)
  var offset = 0
  while offset + 8 <= count {
    let word = bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
    let other = others.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
    if word != other { return UInt64(bigEndian: word) < UInt64(bigEndian: other) ? -1 : 1 }
    offset += 8
  }
  while offset < count {
    if bytes[offset] != others[offset] { return bytes[offset] < others[offset] ? -1 : 1 }
    offset += 1
  }
  return bytes.count - others.count
}
