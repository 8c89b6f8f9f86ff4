internal import GrapevineCommandLine
package import GrapevineCore

/// The context that every scenario runs in: options, random generator, progress and cluster
/// factory.
package final class Measurement {
  package let options: Options
  package let progress: Progress
  package var random: Xoshiro256
  private let clusterFactory: ClusterFactory

  /// Creates an empty cluster from the seed of a run.
  package typealias ClusterFactory = (Options, _ seed: UInt64) throws -> any Cluster

  package init(options: Options, progress: Progress, clusterFactory: @escaping ClusterFactory) {
    self.options = options
    self.progress = progress
    self.clusterFactory = clusterFactory
    random = Xoshiro256(seed: options.seed)
  }

  /// Creates an empty cluster with a new random seed.
  func makeCluster() throws -> any Cluster {
    try clusterFactory(options, random.next())
  }

  /// Returns a measurement with other options that shares this one's progress and cluster factory.
  package func subMeasurement(_ options: Options) -> Measurement {
    Measurement(options: options, progress: progress, clusterFactory: clusterFactory)
  }

  /// Returns the name of a node, zero-padded so that all `count` names have the same length.
  package static func nodeName(_ index: Int, of count: Int) -> String {
    "node-" + String(index).rightAligned(to: String(count - 1).count, with: "0")
  }

  /// Returns report lines for the background errors that didn't prevent convergence.
  static func problemLines(_ problems: [String]) -> [String] {
    guard !problems.isEmpty else { return [] }
    return TextLayout.wrapped("problems during the runs" + listSuffix(problems))
  }

  /// Formats the first three of `lines`, and a count of the rest, as the end of a sentence.
  package static func listSuffix(_ lines: [String]) -> String {
    guard !lines.isEmpty else { return "" }
    let more = lines.count > 3 ? "; and \(lines.count - 3) more" : ""
    return ": " + lines.prefix(3).joined(separator: "; ") + more
  }
}
