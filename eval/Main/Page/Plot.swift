/// The data of one plot in the HTML report, and the commands that reproduce it.
struct Plot: Sendable {
  /// The HTML `id`, which links and accessibility labels refer to.
  var name = ""
  var title = ""
  /// A description of the plot, in one or two sentences.
  var caption = ""
  var x: Axis
  var y: Axis
  var series: [Series]
  /// The arguments of each command that prints the plotted results.
  var commands: [[String]]
  /// Whether the results come from real sockets and processes, and therefore vary between runs.
  var isReal = false

  func captioned(_ name: String, _ title: String, _ caption: String) -> Plot {
    var plot = self
    (plot.name, plot.title, plot.caption) = (name, title, caption)
    return plot
  }

  struct Axis: Sendable {
    /// The title, including the unit.
    var title: String
    let scale: Scale
    let ticks: [Double]

    init(_ title: String, _ scale: Scale, ticks: [Double]? = nil) {
      (self.title, self.scale, self.ticks) = (title, scale, ticks ?? scale.ticks)
    }
  }

  struct Point: Sendable, Equatable {
    let x: Double
    let y: Double
    /// The text drawn next to the point.
    var label: String?
    /// The range of values across runs, if a single value isn't representative.
    var range: ClosedRange<Double>?

    init(_ x: Double, _ y: Double, label: String? = nil, range: ClosedRange<Double>? = nil) {
      (self.x, self.y, self.label, self.range) = (x, y, label, range)
    }
  }

  /// A set of points drawn in one style.
  struct Series: Sendable {
    let name: String
    var style = Style()
    var shape = Shape.line
    let points: [Point]
  }

  enum Shape: Sendable {
    /// Points with lines between them.
    case line
    /// A step line without marks.
    case steps
    /// Points without a line.
    case marks
  }

  /// A color, dash pattern and mark, each of which distinguishes a series from the others.
  struct Style: Sendable, Equatable {
    /// The index of the color in the style sheet.
    var color = 0
    var dash = ""
    var mark = Mark.circle
    /// Whether this is a Grapevine series, which is drawn with a thicker line and filled marks.
    var isOurs = true
  }

  /// The shapes of marks, as SVG paths centered on the origin.
  enum Mark: String, Sendable, CaseIterable {
    case circle = "M-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0z"
    case square = "M-3.6 -3.6h7.2v7.2h-7.2z"
    case triangle = "M0 -4.8L4.6 3.4L-4.6 3.4z"
    case diamond = "M0 -5.2L4.4 0L0 5.2L-4.4 0z"
  }
}

extension Plot.Style {
  /// Returns the style for one of up to five Grapevine lines.
  static func ours(_ index: Int = 0) -> Plot.Style {
    Plot.Style(color: index, dash: ["", "7 3", "2 3", "9 3 2 3", "4 2"][index])
  }

  /// Returns the style for another system, which is the same in every plot.
  static func of(_ system: System) -> Plot.Style {
    let marks: [Plot.Mark] = [.triangle, .diamond]
    let index = System.allCases.firstIndex(of: system) ?? 0
    return Plot.Style(color: index + 1, dash: "6 4", mark: marks[index], isOurs: false)
  }
}

// The values that the axes must cover.
extension [Plot.Series] {
  var xValues: [Double] { flatMap(\.points).map(\.x) }
  var yValues: [Double] {
    flatMap(\.points).flatMap {
      [$0.y, $0.range?.lowerBound ?? $0.y, $0.range?.upperBound ?? $0.y]
    }
  }
}
