internal import GrapevineCommandLine
package import GrapevineCore

/// What every scenario works with: the options, randomness, and a way to say how far it is.
package final class Measurement {
  package let options: Options
  package let progress: Progress
  package var random: Xoshiro256
  private let clusters: ClusterMaker

  /// Makes a cluster without nodes; the seed is the run's.
  package typealias ClusterMaker = (Options, _ seed: UInt64) throws -> any Cluster

  package init(options: Options, progress: Progress, clusters: @escaping ClusterMaker) {
    self.options = options
    self.progress = progress
    self.clusters = clusters
    random = Xoshiro256(seed: options.seed)
  }

  /// Makes a cluster without nodes; one run's differs from the next one's.
  func makeCluster() throws -> any Cluster {
    try clusters(options, random.next())
  }

  /// A measurement that is part of this one.
  package func part(_ options: Options) -> Measurement {
    Measurement(options: options, progress: progress, clusters: clusters)
  }

  /// The name of a node, with as many digits as the largest number needs.
  package static func name(_ index: Int, of count: Int) -> String {
    "node-" + String(index).aligned(to: String(count - 1).count, with: "0")
  }

  /// What went wrong on the way but did not keep a run from converging, as lines of the report.
  static func notes(_ complaints: [String]) -> [String] {
    guard !complaints.isEmpty else { return [] }
    return TextLayout.wrapped("problems during the runs" + list(complaints))
  }

  /// A few lines of text behind a sentence, and how many more there are.
  package static func list(_ lines: [String]) -> String {
    guard !lines.isEmpty else { return "" }
    let more = lines.count > 3 ? "; and \(lines.count - 3) more" : ""
    return ": " + lines.prefix(3).joined(separator: "; ") + more
  }
}
