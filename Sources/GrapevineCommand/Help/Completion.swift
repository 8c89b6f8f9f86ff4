/// Writes the scripts with which shells complete commands, options and their values.
enum Completion {
  static var bash: String {
    let cases = CommandHelp.all.flatMap { command in
      command.options.filter { !$0.placeholders.isEmpty }.map {
        "\(command.name):\($0.name)) "
          + ($0.takesPath ? "compopt -o default" : "words=\(quoted($0.choices))")
      } + ["\(command.name):*) words=\(quoted(command.options.map(\.name) + ["--help"]))"]
    }
    return """
      _grapevine() {
        local words= previous=$3
        [[ $3 != = ]] || previous=${COMP_WORDS[COMP_CWORD - 2]}
        if ((COMP_CWORD == 1)); then
          words=\(quoted(CommandHelp.all.map(\.name) + ["help", "--help", "--version"]))
        elif [[ " ${COMP_WORDS[*]:0:COMP_CWORD} " == *" -- "* ]]; then
          compopt -o default
          [[ $3 != -- ]] || mapfile -t COMPREPLY < <(compgen -c -- "$2")
          return
        else
          case ${COMP_WORDS[1]}:$previous in
      \(cases.map { "      \($0) ;;" }.joined(separator: "\n"))
          esac
        fi
        mapfile -t COMPREPLY < <(compgen -W "$words" -- "$2")
      }
      complete -F _grapevine grapevine
      """
  }

  static var zsh: String {
    let commands = CommandHelp.all.map { quoted(["\($0.name):\($0.summary)"]) }
    let cases = CommandHelp.all.map { command in
      let words = command.options.map(specification) + ["--help", "*: :_default"]
      return "  \(command.name)) _arguments -S" + words.map { " \\\n    \(quoted([$0]))" }.joined()
    }
    return """
      #compdef grapevine
      local -a subcommands=(
        \(commands.joined(separator: "\n  "))
      )
      if ((CURRENT == 2)); then
        _describe command subcommands
        return
      fi
      shift words
      ((CURRENT--))
      case $words[1] in
      \(cases.map { "\($0) ;;" }.joined(separator: "\n"))
      esac
      """
  }

  /// Describes an option to zsh's `_arguments`, with the first sentence of its help.
  private static func specification(_ option: CommandHelp.OptionHelp) -> String {
    let text = option.text.split(separator: ". ")[0].map {
      "[]:".contains($0) ? "\\\($0)" : "\($0)"
    }
    let choices = option.choices.isEmpty ? " " : "(\(option.choices.joined(separator: " ")))"
    let values = option.placeholders.map { ":\($0):\(option.takesPath ? "_files" : choices)" }
    let name = (option.isRepeatable ? "*" : "") + option.name + (values.isEmpty ? "" : "=")
    return "\(name)[\(text.joined())]\(values.joined())"
  }

  private static func quoted(_ words: [String]) -> String {
    "'" + words.joined(separator: " ").replacing("'", with: #"'\''"#) + "'"
  }
}
