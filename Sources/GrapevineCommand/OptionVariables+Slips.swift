internal import GrapevineCommandLine

// Finds the variables that don't say what their author meant.
extension OptionVariables {
  /// A warning for each unknown variable, and for each value that was written for a shell.
  ///
  /// No warning quotes a value, which may be a secret.
  var warnings: [String] {
    unknownNames.map { "ignored the unknown variable \($0)\(Self.hint(for: $0))" }
      + NodeOptions.table.compactMap { option in
        shellSyntax(in: option).map {
          "\(Self.name(of: option.name)) has \($0), which counts as a part of its value"
        }
      }
  }

  /// Throws if the variables show that a node without a key file was meant to have one.
  func requireNoKeySetting() throws {
    let (name, secrets) = (Self.name(of: "--key-file"), ["SECRET", "CRYPT", "PASSWORD"])
    let words: [Substring] = ["KEY", "KEYS", "KEYFILE", "KEYPATH", "KEYRING", "PSK"]
    if variables.contains(where: { "\($0.parts.name)" == name }) {
      throw UsageError("\(name) is empty: name a key file, or unset it to run without encryption")
    }
    let isAboutKeys = { (other: String) in
      secrets.contains { other.uppercased().contains($0) }
        || other.uppercased().split(separator: "_").contains(where: words.contains)
        || Suggestion.distance(other.uppercased(), name) <= 2
    }
    if let other = unknownNames.first(where: isAboutKeys) {
      throw UsageError(
        "the variable \(other) is unknown: set \(name) to the path of a key file, or unset "
          + "\(other) to run without encryption"
      )
    }
  }

  private static let knownNames: [String] =
    // Commands set the first ones for their children.
    ["--node", "--epoch", "--election", "--topic", "--sender", "--kind"].map(name)
    + sharedOptions.map(name).sorted() + ofOneProcess.sorted()

  private static func hint(for name: String) -> String {
    Suggestion.hint(name.uppercased(), among: knownNames)
  }

  /// The variables that look like an option's, but aren't one.
  private var unknownNames: [String] {
    let isInPod = variables.contains { $0.parts.name == "KUBERNETES_SERVICE_HOST" }
    return variables.map { "\($0.parts.name)" }.filter { name in
      let words = name.uppercased().split(separator: "_")
      // A file's `export` or byte-order mark can end up in the name.
      return words.count > 1 && !Self.knownNames.contains(name)
        && (Suggestion.distance(String(words[0]), "GRAPEVINE") <= 2
          || words[0].hasSuffix("GRAPEVINE") || words[0] == "GRAPEVINEKEY")
        // Kubernetes describes each service in variables such as GRAPEVINE_PORT_7000_TCP.
        && (!isInPod || !words.contains("PORT") && !words.contains("SERVICE"))
    }
  }

  /// Returns what a shell would have removed or replaced, outside the commands of an option.
  private func shellSyntax(in option: Option<NodeOptions>) -> String? {
    guard option.needsValue, let values = try? Self.values(in: value(of: option.name), of: option)
    else { return nil }
    for text in values.map({ "\(option.needsTwoValues ? $0.pair.first : $0)" }) {
      let hasVariable = text.split(separator: "$", omittingEmptySubsequences: false).dropFirst()
        .contains {
          $0.hasPrefix("{") || $0.hasPrefix("(") || $0.prefix(3).count(where: \.isUppercase) == 3
        }
      if hasVariable { return "a $ that no shell has expanded" }
      // A list's word has a space only if it is quoted.
      guard !option.isRepeatable else { continue }
      if text.contains(" #") { return "a comment" }
      if text.count > 1, text.first == text.last, "\"'".contains(text.prefix(1)) { return "quotes" }
    }
    return nil
  }
}
