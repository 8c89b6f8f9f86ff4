#if !Etcd
  public import Grapevine

  /// A lock store on etcd; needs the package trait `Etcd`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "Etcd" where your Package.swift names grapevine: \
      .package(…, traits: ["Etcd"])
      """
  )
  public final class EtcdLockStore: LockStore {
    /// The settings of a store.
    public struct Configuration {
      /// A placeholder with the same signature as in a build with the trait.
      public init(endpoints: [String], prefix: String) {}
    }

    /// A placeholder with the same signature as in a build with the trait.
    public init(_ configuration: Configuration) async throws {}

    /// Never called.
    public func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) -> UInt64 { 0 }

    /// Never called.
    public func release(_ key: String, epoch: UInt64) {}

    /// Never called.
    public func close() async {}
  }
#endif
