/// An owned file descriptor, which is closed exactly once, when the value is destroyed.
package struct Descriptor: ~Copyable, Sendable {
  package let rawValue: Int32

  /// Takes ownership of an open descriptor.
  init(rawValue: Int32) {
    precondition(rawValue >= 0, "\(rawValue) is not a descriptor")
    self.rawValue = rawValue
  }

  deinit {
    System.close(rawValue)
  }
}
