internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

// Defines the plots in each section of the HTML report.
extension Findings {
  var propagationPlots: [Plot] {
    let compared = trials(.losses) + trials(.push).dropFirst()
    let completion = distribution(of: .propagate, compared) {
      Findings.cumulativePoints(of: $0.completions, among: $0.runCount)
    }
    let figures: KeyValuePairs<String, Column> = ["p50": .update, "p99": .updateP99]
    return [
      nodesReachedPlot(compared).captioned(
        "share",
        "Nodes that have an update, over time",
        "The share of \(nodesText) that have an update, by the time since it was made on one of "
          + "them, over all runs."
      ),
      completion.captioned(
        "completion",
        "Time until the last node has an update",
        "The share of runs in which all \(nodesText) have the update, by the time since then."
      ),
      trend(of: .update, by: .sizes, curves(.sizes, figures)).captioned(
        "spread-by-size",
        "Updates by number of nodes",
        "The time until all nodes have an update. Bars of other systems go from p50 to the slowest."
      ),
      trend(of: .update, by: .losses, curves(.losses, figures)).captioned(
        "spread-by-loss",
        "Updates by packet loss",
        "The same with \(nodesText) and packet loss."
      ),
    ]
  }

  var crashPlots: [Plot] {
    let detection = distribution(of: .detect, trials(.losses)) { reach in
      Findings.cumulativePoints(of: reach.completions.map { $0 / 1_000 }, among: reach.runCount)
    }
    let figures: KeyValuePairs<String, Column> = ["p50": .crash, "worst": .crashMax]
    return [
      detection.captioned(
        "detection",
        "Time until the last node reports a crash",
        "The share of runs in which all survivors of \(nodesText) report a silent one as down, by "
          + "the time since its crash."
      ),
      tradeOffPlot.captioned(
        "trade",
        "Detection time and idle traffic",
        "Idle traffic of each of \(nodesText) (other systems: 64), and the time until all "
          + "survivors report a crash. Closer to the lower left corner is better."
      ),
      trend(of: .crash, by: .sizes, curves(.sizes, figures)).captioned(
        "detection-by-size",
        "Crash detection by number of nodes",
        "From a crash until all survivors report the node as down, with each system's default "
          + "settings."
      ),
      trend(of: .crash, by: .losses, curves(.losses, figures)).captioned(
        "detection-by-loss",
        "Crash detection by packet loss",
        "The same with \(nodesText) and packet loss."
      ),
    ]
  }

  var costPlots: [Plot] {
    [
      trafficPlot.captioned(
        "traffic",
        "Idle traffic by number of nodes",
        "Bytes that a node sends per second while nothing changes, with 28 bytes of headers "
          + "per packet."
      ),
      memoryPlot.captioned(
        "memory",
        "Memory by number of nodes",
        "Resident memory per node, sockets and threads included: the growth of the process "
          + "since its start, divided by the number of nodes."
      ),
    ]
  }

  private var nodesText: String { "\(base.nodes) nodes" }

  private func nodesReachedPlot(_ trials: [Trial]) -> Plot {
    let nodeShares = { (reach: ReachTimes) in
      Findings.cumulativePoints(of: reach.nodeTimes, among: reach.total)
    }
    var plot = distribution(of: .propagate, trials, nodeShares)
    // Fit the axis to the simulated series only, so that these series look the same in every
    // report.
    plot.x = Plot.Axis(plot.x.title, .decades(of: [0.1] + plot.series.xValues))
    plot.y.title = "% of nodes"
    guard let realPropagation else { return plot }
    let name = "no loss, real sockets on this machine"
    let (style, points) = (
      Plot.Style(color: 6, dash: "1 3"), nodeShares(realPropagation.outcome.reachTimes)
    )
    plot.series.append(Plot.Series(name: name, style: style, shape: .steps, points: points))
    plot.commands.append(realPropagation.options.arguments)
    return plot
  }

  private var tradeOffPlot: Plot {
    let points = trials(.intervals).compactMap { trial -> Plot.Point? in
      guard let bytes = Column.bytes.value(in: trial.json) else { return nil }
      let label = trial.options.interval.text
      return Column.crash.value(in: trial.json).map { Plot.Point(bytes, $0, label: label) }
    }
    let others = baselineSeries(Baseline.crashes) { crash in
      Baseline.traffic.first { $0.system == crash.system }?.value ?? 0
    }
    let series = [Plot.Series(name: "Grapevine, by interval", points: points)] + others
    let x = Plot.Axis(Quantity.traffic.title, .decades(of: series.xValues))
    let y = Plot.Axis(Quantity.crash.title, .decades(of: series.yValues))
    return Plot(x: x, y: y, series: series, commands: [command(.intervals)])
  }

  private var trafficPlot: Plot {
    var ours = curves(.sizes, ["interval \(base.interval.text)": .bytes])
    if let slow = trials(.intervals).last, let bytes = Column.bytes.value(in: slow.json) {
      let (name, style) = ("Grapevine, \(slow.name)", Plot.Style(mark: .square))
      let point = Plot.Point(Double(slow.options.nodes), bytes)
      ours.append(Plot.Series(name: name, style: style, shape: .marks, points: [point]))
    }
    var plot = trend(of: .traffic, by: .sizes, ours)
    plot.commands.append(command(.intervals))
    return plot
  }

  private var memoryPlot: Plot {
    let points = realIdle.compactMap { options, outcome in
      Column.memory.value(in: outcome.json).map { Plot.Point(Double(options.nodes), $0) }
    }
    var plot = trend(of: .memory, by: .sizes, [Plot.Series(name: "Grapevine", points: points)])
    plot.commands = realIdle.map(\.options.arguments)
    plot.isReal = true
    return plot
  }
}
