import GrapevineCore

/// The fuzz targets, each of which runs an input and traps if an invariant is violated.
package enum FuzzTarget: String, CaseIterable, Sendable {
  /// Datagrams from several senders to one engine, which also exercise the packet parsers.
  case datagrams
  /// Streams to and from one engine, with arbitrary content and chunk boundaries.
  case frames
  /// Two to four engines on a network, with occasional forged traffic.
  case engine

  /// Runs an input, whose first byte selects the starting cluster.
  package func run(_ bytes: [UInt8]) {
    var forger = Forger(choices: Choices(bytes))
    let start = Int(forger.choices.byte())
    let scene = Scene.clusters[start % Scene.clusters.count]
    switch self {
    case .datagrams:
      var solo = Solo(scene, start / Scene.clusters.count % scene.subjects.count)
      solo.play(&forger, .datagrams)
    case .frames:
      var solo = Solo(scene, start / Scene.clusters.count % scene.subjects.count)
      solo.play(&forger, .frames)
    case .engine:
      var cluster = scene
      cluster.play(&forger)
    }
  }
}
