internal import GrapevineCommandLine

/// What `--help`, the man page and the shells' completion say about one command.
struct CommandHelp {
  typealias Section = (heading: String, entries: [(String, String)])

  struct OptionHelp {
    let name: String
    let placeholders: [String]
    let text: String
    let choices: [String]
    let isRepeatable: Bool

    init<Target>(_ option: Option<Target>, defaults: Target) {
      (name, choices, isRepeatable) = (option.name, option.choices, option.isRepeatable)
      placeholders = option.usage.split(separator: " ").dropFirst().map(String.init)
      text = "\(option.explanation) Default: \(option.defaultText(defaults))."
    }

    var takesPath: Bool { placeholders == ["FILE"] || placeholders == ["PATH"] }
  }

  let name: String
  let summary: String
  /// The lines that show how to call the command.
  let usage: [String]
  let explanation: String
  let options: [OptionHelp]
  /// The sections after the options; an entry without a title is a paragraph.
  let details: [Section]

  static var all: [CommandHelp] {
    [NodeHelp.help(executable: "grapevine")] + Subcommand.allCases.map(\.commandHelp)
  }

  var sections: [Section] {
    let entries = options.map { (([$0.name] + $0.placeholders).joined(separator: " "), $0.text) }
    return [("options:", entries)] + details
  }

  var text: String {
    let opening = ["grapevine \(name): \(summary)", ""] + usage + [""]
    let rest = sections.flatMap { Help.section($0, $1, $1[0].0.isEmpty ? 2 : 24) }
    return (opening + TextLayout.wrapped(explanation, Help.columns) + rest).joined(separator: "\n")
  }
}
