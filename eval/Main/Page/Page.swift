internal import EvalScenarios
internal import GrapevineCommandLine

/// Renders the report as a self-contained HTML page that is also well-formed XML.
struct Page: Sendable {
  let findings: Findings
  let options: Options
  /// Header rows that vary between runs, such as the date and the machine.
  let metadata: [(String, String)]

  var html: String {
    """
    <!DOCTYPE html>
    <html lang="en">
    <head>
    <meta charset="utf-8"/>
    <meta name="viewport" content="width=device-width, initial-scale=1"/>
    <title>Grapevine, measured</title>
    <style>
    \(PageStyle.text)
    </style>
    </head>
    <body>
    \(Page.markDefinitions)
    \(header)
    <main>
    \(failureList)
    <div class="tiles">
    \(tiles.joined(separator: "\n"))
    </div>
    \(section("Updates", findings.propagationPlots))
    \(section("Crash detection", findings.crashPlots))
    \(section("Idle cost", findings.costPlots))
    \(tables)
    </main>
    \(Page.footer)
    </body>
    </html>

    """
  }

  private func section(_ title: String, _ plots: [Plot]) -> String {
    """
    <section>
    <h2>\(title)</h2>
    <div class="plots">
    \(plots.map(\.html).joined(separator: "\n"))
    </div>
    </section>
    """
  }

  private var header: String {
    let runs = "\(options.runs), fewer above \(Report.defaultSize) nodes"
    let rows = metadata + [("seed", "\(options.seed)"), ("runs", runs)]
    let items = rows.map { "<dt>\($0)</dt><dd>\(PageText.escaped($1))</dd>" }
    return """
      <header>
      <h1>Grapevine, measured</h1>
      <p>Figures come from simulated clusters of the production engine, with a latency of \
      \(ValueText.text(findings.base.latency)) and a gossip interval of \
      \(findings.base.interval.text) unless stated otherwise. The same seed gives the \
      same figures. Those marked <span class="real">real sockets</span> come from real nodes on \
      127.0.0.1, all in one process. Other systems have hollow marks and thin lines; they were \
      \(Baseline.source), over real sockets without added latency.</p>
      <dl class="about">
      \(items.joined(separator: "\n"))
      </dl>
      \(PageText.commands([options.arguments]))
      </header>
      """
  }

  private var failureList: String {
    let items = findings.failures.map { "<li>\(PageText.escaped($0))</li>" }
    guard !items.isEmpty else { return "" }
    return "<div class=\"failed\"><p>Some measurements failed:</p><ul>\(items.joined())</ul></div>"
  }

  private var tables: String {
    let cards = findings.sets.map { set, trials in
      card(set.variedOption.summary, Trial.table(set.rawValue, trials), [findings.command(set)])
    }
    return """
      <section>
      <h2>Side by side</h2>
      <p>ms: from an update until all nodes have it. bytes/s and packets/s: sent by an idle node. \
      crash: until all others report a killed node as down.</p>
      \(cards.joined(separator: "\n"))
      \(realCard)
      </section>
      """
  }

  private func card(_ title: String, _ cells: [[String]], _ commands: [[String]]) -> String {
    let table = PageText.table(cells)
    return "<div class=\"card\"><h3>\(title)</h3>\n\(table)\n\(PageText.commands(commands))</div>"
  }

  private var realCard: String {
    guard !findings.realIdle.isEmpty else { return "" }
    let load = Column("processor, µs/s", "cpu_s_per_node_per_s", unit: 1e-6, as: PageText.number)
    let rows = findings.realIdle.map { ("\($0.options.nodes) nodes", $0.outcome.json) }
    let cells = Column.cells("per node", [.bytes, .packets, load, .memory], rows)
    let title = "idle nodes on this machine <span class=\"real\">real sockets</span>"
    return card(title, cells, findings.realIdle.map(\.options.arguments))
  }

  private static let footer = """
    <footer>
    <p>The other systems ran with their defaults, and with one process per node. Versions: \
    \(System.allCases.map { "\($0.rawValue) (\($0.version))" }.joined(separator: ", ")). \
    Machines differ, so compare ratios rather than last digits.</p>
    <p>Percentiles are measured values, by the nearest rank: with fewer than 100 runs, p99 is the \
    slowest one.</p>
    </footer>
    """

  private static var markDefinitions: String {
    let paths = Plot.Mark.allCases.map { "<path id=\"mark-\($0)\" d=\"\($0.rawValue)\"/>" }
    return "<svg class=\"defs\" aria-hidden=\"true\"><defs>\(paths.joined())</defs></svg>"
  }
}

// The headline results, each with the best result among the other systems.
extension Page {
  private var tiles: [String] {
    let (size, defaultTrial) = ("\(findings.base.nodes) nodes", findings.trials(.push).first.json)
    let real = findings.realIdle.first { $0.options.nodes == findings.base.nodes }?.outcome.json
    let p99 = PageText.number(Column.updateP99.value(in: defaultTrial) ?? 0)
    let worst = PageText.number(Column.crashMax.value(in: defaultTrial) ?? 0)
    let intervalText = "interval \(findings.base.interval.text)"
    let crash = "all survivors of \(size) report a crash"
    return [
      tile("an update reaches \(size)", .update, in: defaultTrial, "p50; p99 \(p99) ms; simulated"),
      tile(crash, .crash, in: defaultTrial, "p50; worst \(worst) s; simulated"),
      tile(
        "idle traffic per node, \(size)",
        .traffic,
        in: defaultTrial,
        "\(intervalText); simulated"
      ),
      tile("memory per node, \(size)", .memory, in: real.json, "real sockets"),
    ].compactMap(\.self)
  }

  private func tile(
    _ title: String,
    _ quantity: Quantity,
    in figures: JSON,
    _ note: String
  ) -> String? {
    guard let value = quantity.column.value(in: figures) else { return nil }
    let others = findings.base.nodes == Baseline.nodes ? quantity.baselines : []
    let best = others.min { $0.value < $1.value }.map {
      "<span>\($0.system.rawValue), on real sockets: \(PageText.number($0.value)) "
        + "\(quantity.unit)</span>"
    }
    return "<div class=\"tile\"><span class=\"what\">\(title)</span>"
      + "<b>\(PageText.number(value)) \(quantity.unit)</b><span>\(note)</span>\(best ?? "")</div>"
  }
}
