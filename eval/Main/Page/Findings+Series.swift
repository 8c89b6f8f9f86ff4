internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

// Builds the report's two kinds of plots: distributions over time, and trends by size or loss.
extension Findings {
  /// Returns a cumulative distribution over time, with one line per trial.
  ///
  /// The y axis is labeled as a percentage of runs. The caller can change that.
  func distribution(
    of scenario: Scenario,
    _ trials: [Trial],
    _ points: (ReachTimes) -> [Plot.Point]
  ) -> Plot {
    let series = trials.enumerated().map { index, trial in
      var name =
        trial.options.loss > 0 ? "\((trial.options.loss * 100).fixed(0)) % loss" : "no loss"
      if trial.options.push == .off { name += ", push off" }
      let points = points(trial[scenario].reachTimes)
      return Plot.Series(name: name, style: .ours(index), shape: .steps, points: points)
    }
    let x =
      scenario == .detect
      ? Plot.Axis("s after the crash", .fromZero(series.xValues))
      : Plot.Axis("ms after the update", .decades(of: series.xValues))
    let y = Plot.Axis("% of runs", Scale(.linear, 0, 100), ticks: [0, 25, 50, 75, 100])
    let commands = trials.map { $0.options.forScenario(scenario).arguments }
    return Plot(x: x, y: y, series: series, commands: commands)
  }

  /// Returns the cumulative distribution of `values`, as a percentage of `total`.
  ///
  /// The result has at most 200 points, each at a measured value.
  static func cumulativePoints(of values: [Double], among total: Int) -> [Plot.Point] {
    let sorted = values.sorted()
    guard total > 0, !sorted.isEmpty else { return [] }
    var points: [Plot.Point] = []
    let steps = min(sorted.count, 200)
    for step in 1...steps {
      let value = sorted[sorted.count * step / steps - 1]
      let share = Double(sorted.prefix(while: { $0 <= value }).count) / Double(total) * 100
      if points.last?.x != value { points.append(Plot.Point(value, share)) }
    }
    return points
  }

  /// Plots a quantity by cluster size or by packet loss, for Grapevine and the other systems.
  func trend(of quantity: Quantity, by set: ComparisonSet, _ ours: [Plot.Series]) -> Plot {
    let baselines = set == .sizes ? quantity.baselines : []
    let series = ours + baselineSeries(baselines) { _ in Double(Baseline.nodes) }
    let (low, high) = (series.xValues.reduce(16, min), series.xValues.reduce(256, max))
    let sizes = ComparisonSet.sizesCompared.map(Double.init).filter { low...high ~= $0 }
    let x =
      set == .sizes
      ? Plot.Axis("nodes", Scale(.logarithmic, low / 1.15, high * 1.15), ticks: sizes)
      : Plot.Axis("% of packets lost", Scale(.linear, 0, 25), ticks: [0, 5, 10, 25])
    // Use a logarithmic scale only if the plot shows other systems, because their results differ by
    // orders of magnitude.
    let scale: Scale = baselines.isEmpty ? .fromZero(series.yValues) : .decades(of: series.yValues)
    return Plot(x: x, y: Plot.Axis(quantity.title, scale), series: series, commands: [command(set)])
  }

  /// Returns one Grapevine series for each named column, with a point for each trial in `set`.
  func curves(_ set: ComparisonSet, _ figures: KeyValuePairs<String, Column>) -> [Plot.Series] {
    zip(figures, [Plot.Style(), Plot.Style(dash: "2 3", mark: .square)]).map { figure, style in
      let points = trials(set).compactMap { trial in
        let x = set == .sizes ? Double(trial.options.nodes) : trial.options.loss * 100
        return figure.value.value(in: trial.json).map { Plot.Point(x, $0) }
      }
      return Plot.Series(name: "Grapevine, \(figure.key)", style: style, points: points)
    }
  }

  /// Returns a series for each system that has a result in `baselines`.
  func baselineSeries(_ baselines: [Baseline], at xValue: (Baseline) -> Double) -> [Plot.Series] {
    baselines.map { baseline in
      Plot.Series(
        name: baseline.system.rawValue,
        style: .of(baseline.system),
        shape: .marks,
        points: [Plot.Point(xValue(baseline), baseline.value, range: baseline.range)]
      )
    }
  }
}
