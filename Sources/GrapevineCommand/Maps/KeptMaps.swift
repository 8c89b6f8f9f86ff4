internal import Grapevine
internal import GrapevineCore

/// Has every `grapevine node` keep the maps that the command has written, so that they outlive it.
enum KeptMaps {
  /// A member has this key, followed by a map's name, to ask for that.
  static let marker: ClusterKey<Void> = ClusterKey("grapevine.kept:")

  /// Loads each map that a member asks for, and asks for it in turn, until the node stops.
  static func follow(on node: Node) async {
    var kept: Set<NameKey> = []
    for await markers in node.view(withPrefix: marker, among: .live) {
      for name in markers.keys where kept.insert(NameKey(name: name)).inserted {
        Task {
          _ = try await node.sharedMap(ClusterKey<[UInt8]>(name), timeout: .seconds(86_400))
          try node.set(marker[name], ())
        }
      }
    }
  }
}
