internal import EvalScenarios
internal import GrapevineCommandLine

/// Renders a plot as an SVG, with its caption, legend and data table.
///
/// The SVG covers only the area between the axes. Coordinates are percentages of that area, so
/// lines and text keep their size on a phone and on paper. Axis labels overflow into padding that
/// the style sheet provides.
extension Plot {
  /// The complete `<figure>` element.
  var html: String {
    """
    <figure id="\(name)">
    <h3>\(PageText.escaped(title))\(isReal ? " <span class=\"real\">real sockets</span>" : "")</h3>
    <p class="note">\(PageText.escaped(caption))</p>
    <div class="frame">
    \(svg)
    </div>
    <ul class="legend">
    \(series.map(\.legendItem).joined(separator: "\n"))
    </ul>
    <p class="by">Measured with</p>
    \(PageText.commands(commands))
    <details><summary>Figures</summary>
    \(PageText.table([["series", x.title, y.title]] + series.flatMap(\.rows)))</details>
    </figure>
    """
  }

  var svg: String {
    // A text alternative for screen readers.
    let description =
      "\(caption) X axis: \(x.title). Y axis: \(y.title). Series: "
      + "\(series.map(\.name).joined(separator: "; ")). The table below has the figures."
    let parts =
      [
        #"<svg class="plot" role="img" aria-labelledby="\#(name)-title \#(name)-text">"#,
        "<title id=\"\(name)-title\">\(PageText.escaped(title))</title>",
        "<desc id=\"\(name)-text\">\(PageText.escaped(description))</desc>",
      ] + grid + series.reversed().flatMap(elements) + ["</svg>"]
    return parts.joined(separator: "\n")
  }

  private var grid: [String] {
    let rows = y.ticks.map { tick in
      let position = height(tick)
      return Plot.line("grid", x: ("0", "100%"), y: (position, position))
        + #"<text class="tick" x="-8" y="\#(position)" dy="0.35em" text-anchor="end">"#
        + "\(PageText.number(tick))</text>"
    }
    let columns = x.ticks.map { tick in
      let position = Plot.percent(x.scale.position(tick))
      return Plot.line("grid", x: (position, position), y: ("0", "100%"))
        + #"<text class="tick" x="\#(position)" y="100%" dy="1.5em" text-anchor="middle">"#
        + "\(PageText.number(tick))</text>"
    }
    return rows + columns + [
      Plot.line("axis", x: ("0", "100%"), y: ("100%", "100%")),
      Plot.line("axis", x: ("0", "0"), y: ("0", "100%")),
      #"<text class="name" x="-56" y="0" dy="-0.9em">\#(PageText.escaped(y.title))</text>"#
        + #"<text class="name" x="100%" y="100%" dy="3.1em" text-anchor="end">"#
        + "\(PageText.escaped(x.title))</text>",
    ]
  }

  private func elements(_ series: Series) -> [String] {
    let vertices = self.vertices(of: series).map { vertex in
      "\(NumberText.trimmed(vertex.x, 1)),\(NumberText.trimmed(vertex.y, 1))"
    }
    let line =
      #"<svg viewBox="0 0 1000 1000" preserveAspectRatio="none" width="100%" height="100%">"#
      + "<polyline class=\"line\"\(series.style.dashAttribute) "
      + "points=\"\(vertices.joined(separator: " "))\"/></svg>"
    return ["<g class=\"\(series.style.cssClasses)\">"]
      + (vertices.count > 1 ? [line] : [])
      + (series.shape == .steps ? [] : series.points.map { mark($0, series) }) + ["</g>"]
  }

  /// Returns the vertices of the line for `series`.
  ///
  /// Coordinates refer to a square of 1,000 units that is stretched over the plot. The y axis
  /// points down, as usual in SVG.
  private func vertices(of series: Series) -> [(x: Double, y: Double)] {
    let positions = series.points.map { point in
      (x: x.scale.position(point.x) * 1_000, y: (1 - y.scale.position(point.y)) * 1_000)
    }
    guard series.shape == .steps, let first = positions.first, let end = positions.last else {
      return series.shape == .line ? positions : []
    }
    var vertices = [(x: first.x, y: 1_000.0)]
    for position in positions {
      if let last = vertices.last, last.x != position.x { vertices.append((position.x, last.y)) }
      vertices.append(position)
    }
    return end.x < 1_000 ? vertices + [(1_000, end.y)] : vertices
  }

  private func mark(_ point: Point, _ series: Series) -> String {
    let (xPosition, yPosition) = (Plot.percent(x.scale.position(point.x)), height(point.y))
    let range = point.range.map {
      Plot.line(
        "range",
        x: (xPosition, xPosition),
        y: (height($0.lowerBound), height($0.upperBound))
      )
    }
    let label = point.label.map {
      #"<text class="label" x="\#(xPosition)" y="\#(yPosition)" dx="9" dy="-0.5em">"#
        + "\(PageText.escaped($0))</text>"
    }
    let tooltip =
      "\(series.name(of: point)) · \(x.title): \(PageText.number(point.x)) · "
      + "\(y.title): \(point.valueText("to"))"
    return (range ?? "") + "<use \(series.style.markAttributes(xPosition, yPosition))>"
      + "<title>\(PageText.escaped(tooltip))</title></use>" + (label ?? "")
  }

  private func height(_ value: Double) -> String { Plot.percent(1 - y.scale.position(value)) }

  /// Formats a fraction as an SVG percentage.
  private static func percent(_ fraction: Double) -> String {
    NumberText.trimmed(fraction * 100, 2) + "%"
  }

  private static func line(_ kind: String, x: (String, String), y: (String, String)) -> String {
    #"<line class="\#(kind)" x1="\#(x.0)" x2="\#(x.1)" y1="\#(y.0)" y2="\#(y.1)"/>"#
  }
}

// MARK: Legend and data table
extension Plot.Series {
  fileprivate var legendItem: String {
    let line = #"<line class="line" x1="0" x2="34" y1="7" y2="7"\#(style.dashAttribute)/>"#
    let mark = "<use \(style.markAttributes("17", "7"))/>"
    return #"<li><svg class="key" width="34" height="14" aria-hidden="true">"#
      + "<g class=\"\(style.cssClasses)\">\(shape == .marks ? "" : line)"
      + "\(shape == .steps ? "" : mark)</g></svg>\(PageText.escaped(name))</li>"
  }

  /// The rows of the data table; a step line contributes only selected percentiles.
  fileprivate var rows: [[String]] {
    var shown = points
    if shape == .steps {
      shown = []
      for share in [10.0, 25, 50, 75, 90, 95, 99, 100] {
        guard let point = points.first(where: { $0.y >= share - 1e-9 }) else { continue }
        if shown.last != point { shown.append(point) }
      }
    }
    return shown.map { [name(of: $0), PageText.number($0.x), $0.valueText("–")] }
  }

  fileprivate func name(of point: Plot.Point) -> String {
    name + (point.label.map { ", \($0)" } ?? "")
  }
}

extension Plot.Point {
  /// Formats the y value, or the bounds of its range joined by `separator`.
  fileprivate func valueText(_ separator: String) -> String {
    guard let range else { return PageText.number(y) }
    return "\(PageText.number(range.lowerBound)) \(separator) \(PageText.number(range.upperBound))"
  }
}

extension Plot.Style {
  /// The CSS classes for elements in this style.
  fileprivate var cssClasses: String { "c\(color)\(isOurs ? " ours" : "")" }
  fileprivate var dashAttribute: String { dash.isEmpty ? "" : " stroke-dasharray=\"\(dash)\"" }

  /// Returns the SVG attributes that draw this style's mark at a position.
  fileprivate func markAttributes(_ x: String, _ y: String) -> String {
    "href=\"#mark-\(mark)\" x=\"\(x)\" y=\"\(y)\""
  }
}
