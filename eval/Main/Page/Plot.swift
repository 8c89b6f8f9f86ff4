/// A plot of the page: what it shows, and by which command that is printed.
struct Plot: Sendable {
  /// What links and the texts for readers of screens call it.
  var name = ""
  var title = ""
  /// What is seen, in a sentence or two.
  var note = ""
  var x: Axis
  var y: Axis
  var series: [Series]
  /// The arguments of each command that prints the figures.
  var commands: [[String]]
  /// Figures of real sockets and processes, which differ from run to run.
  var isReal = false

  func captioned(_ name: String, _ title: String, _ note: String) -> Plot {
    var plot = self
    (plot.name, plot.title, plot.note) = (name, title, note)
    return plot
  }

  /// A direction of the plot.
  struct Axis: Sendable {
    /// With its unit.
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
    /// What stands beside the point.
    var label: String?
    /// The values between which the runs lay, where one value does not tell.
    var range: ClosedRange<Double>?

    init(_ x: Double, _ y: Double, label: String? = nil, range: ClosedRange<Double>? = nil) {
      (self.x, self.y, self.label, self.range) = (x, y, label, range)
    }
  }

  /// What is drawn in one style.
  struct Series: Sendable {
    let name: String
    var style = Style()
    var shape = Shape.line
    let points: [Point]
    /// How many pixels beside their place marks are drawn, where they would hide each other.
    var nudge = 0
  }

  enum Shape: Sendable {
    /// Points with lines between them.
    case line
    /// A line that climbs at each point, without marks.
    case steps
    /// Points alone.
    case marks
  }

  /// A colour, a dash and a mark, each of which tells a series from the others.
  struct Style: Sendable, Equatable {
    /// The number of the colour in the style sheet.
    var colour = 0
    var dash = ""
    var mark = Mark.circle
    /// Ours are drawn heavier, with filled marks.
    var isOurs = true
  }

  /// The shapes of marks, as SVG paths around their middle.
  enum Mark: String, Sendable, CaseIterable {
    case circle = "M-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0z"
    case square = "M-3.6 -3.6h7.2v7.2h-7.2z"
    case triangle = "M0 -4.8L4.6 3.4L-4.6 3.4z"
    case diamond = "M0 -5.2L4.4 0L0 5.2L-4.4 0z"
    case cross = "M-3.6 -3.6L3.6 3.6M-3.6 3.6L3.6 -3.6"
    case plus = "M-4.6 0H4.6M0 -4.6V4.6"
    case wedge = "M0 4.8L4.6 -3.4L-4.6 -3.4z"
  }
}

extension Plot.Style {
  /// The style of one of up to five lines of our own.
  static func ours(_ index: Int = 0) -> Plot.Style {
    Plot.Style(colour: index, dash: ["", "7 3", "2 3", "9 3 2 3", "4 2"][index])
  }

  /// The style of another system, the same in every plot.
  static func of(_ system: System) -> Plot.Style {
    let marks: [Plot.Mark] = [.square, .triangle, .wedge, .diamond, .cross, .plus]
    let index = System.allCases.firstIndex(of: system) ?? 0
    return Plot.Style(colour: index + 1, dash: "6 4", mark: marks[index], isOurs: false)
  }
}

// The values that the axes must hold.
extension [Plot.Series] {
  var places: [Double] { flatMap(\.points).map(\.x) }
  var heights: [Double] {
    flatMap(\.points).flatMap {
      [$0.y, $0.range?.lowerBound ?? $0.y, $0.range?.upperBound ?? $0.y]
    }
  }
}
