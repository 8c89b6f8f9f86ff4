/// Returns the bytes that the collections in a value have allocated, by the path of each property.
func storageSizes(of value: Any) -> [String: Int] {
  var sizes: [String: Int] = [:]
  func visit(_ value: Any, at path: String) {
    let storage = value as? any Storage
    if let storage { sizes[path, default: 0] += storage.storageSize }
    for (label, child) in Mirror(reflecting: value).children {
      visit(child, at: storage == nil ? "\(path).\(label ?? "")" : path)
    }
  }
  visit(value, at: "")
  return sizes
}

private protocol Storage {
  var storageSize: Int { get }
}

extension Array: Storage {
  fileprivate var storageSize: Int { capacity * MemoryLayout<Element>.stride }
}

extension ContiguousArray: Storage {
  fileprivate var storageSize: Int { capacity * MemoryLayout<Element>.stride }
}

extension Set: Storage {
  fileprivate var storageSize: Int { capacity * MemoryLayout<Element>.stride }
}

extension Dictionary: Storage {
  fileprivate var storageSize: Int { capacity * MemoryLayout<Element>.stride }
}
