internal import GrapevineCommandLine
internal import GrapevineCore

/// A named set of configurations that differ in one option.
package enum ComparisonSet: String, Sendable, CaseIterable {
  case push, intervals, losses, sizes

  package static let sizesCompared = [16, 64, 151, 512, 1_024]

  /// The option that the set varies, and a summary of its values.
  ///
  /// The user can't pass this option together with the set.
  package var variedOption: (option: String, summary: String) {
    switch self {
    case .push: ("--push", "push on and off")
    case .intervals: ("--interval", "intervals of 100ms, 250ms, 500ms and 1s")
    case .losses: ("--loss", "packet losses of 0, 5, 10 and 25 %")
    case .sizes: ("--nodes", "16, 64, 151, 512 and 1024 nodes")
    }
  }

  /// Returns one unmeasured trial per configuration, with all other settings taken from `options`.
  package func trials(_ options: Options) -> [Trial] {
    func trial(_ name: String, _ change: (inout Options) -> Void) -> Trial {
      Trial(name: name, options: options.with(change))
    }
    return switch self {
    case .push: [trial("push on") { $0.push = .tree }, trial("push off") { $0.push = .off }]
    case .intervals:
      [100, 250, 500, 1_000].map { Duration.milliseconds($0) }.map { interval in
        trial("interval \(interval.text)") { $0.interval = interval }
      }
    case .losses:
      [0, 5, 10, 25].map { (loss: Int) in trial("loss \(loss) %") { $0.loss = Double(loss) / 100 } }
    case .sizes: Self.sizesCompared.map { size in trial("\(size) nodes") { $0.givenNodes = size } }
    }
  }
}
