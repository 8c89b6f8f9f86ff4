internal import GrapevineCommandLine

/// Writes grapevine(1) in roff, from the help of all commands.
enum ManPage {
  static var text: String {
    var lines = [
      #".TH GRAPEVINE 1 "" "\#(VersionText.text)""#, ".nh", ".ad l", ".SH NAME",
      #"grapevine \- run a node of a cluster, look into a cluster, and use it"#, ".SH SYNOPSIS",
      ".B grapevine", "COMMAND [OPTIONS]", ".SH COMMANDS",
    ]
    lines += list(CommandHelp.all.map { ($0.name, $0.summary) })
    for command in CommandHelp.all {
      lines += [".SH GRAPEVINE \(command.name.uppercased())"]
      lines += (command.usage + [command.explanation]).flatMap { [".PP", escaped($0)] }
      lines += command.sections.flatMap { [".SS \(escaped($0))"] + list($1) }
    }
    let shared = OptionVariables.sharedOptions.map(OptionVariables.name).sorted()
    lines += [
      ".SH ENVIRONMENT", "node and lead read a variable for each option. Other commands read only",
      shared.joined(separator: ", ") + ".", ".SH FILES",
    ]
    lines += list([
      ("/etc/default/grapevine", "The options of grapevine.service."),
      ("/run/grapevine/control", "Its control socket."),
    ])
    return lines.joined(separator: "\n")
  }

  private static func list(_ entries: [(String, String)]) -> [String] {
    entries.flatMap { ($0.isEmpty ? [] : [".TP", #"\fB\#(escaped($0))\fR"#]) + [escaped($1)] }
  }

  private static func escaped(_ text: String) -> String {
    let escapes: [Character: String] = [
      "\\": #"\e"#, "-": #"\-"#, "'": #"\(aq"#, "“": #"\(lq"#, "”": #"\(rq"#, "…": "...",
    ]
    return text.reduce(into: #"\&"#) { $0 += escapes[$1] ?? String($1) }
  }
}
