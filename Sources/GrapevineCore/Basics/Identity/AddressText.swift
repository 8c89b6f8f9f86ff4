/// An error for an address that is malformed or not allowed in its context.
package struct AddressProblem: Error {
  /// The problem and the expected form, such as `the port is 65536: it must be at most 65535`.
  package let description: String

  package init(_ description: String) {
    self.description = description.printable
  }
}

/// Parses a user-supplied address into host and port.
///
/// All address input goes through this parser, so that error messages are the same everywhere.
package struct AddressText {
  package enum Host {
    /// An IP address, with port 0.
    case address(Endpoint)
    case name(String)
  }

  /// The host; nil if the text has only a port, as in `:7000`.
  package let host: Host?
  /// The port; nil if the text has only a host.
  package let port: UInt16?

  /// Parses `text`, ignoring surrounding white space.
  package init(_ text: String) throws(AddressProblem) {
    let text = text.trimmed
    guard !text.isEmpty else {
      throw AddressProblem("it is empty: it must be an address, such as 10.0.0.7:7000")
    }
    guard !text.contains(where: { $0.isWhitespace || $0 == "," || $0 == ";" }) else {
      throw AddressProblem("it has more than one word: each address must be given separately")
    }
    let parts = try Self.split(text)
    if let digits = parts.port {
      port = try Self.parsePort(digits)
    } else {
      port = nil
    }
    if parts.host.isEmpty {
      host = nil
    } else {
      host = try Self.parseHost(String(parts.host))
    }
  }
}

extension AddressText {
  private static func split(
    _ text: String
  ) throws(AddressProblem) -> (host: Substring, port: Substring?) {
    guard text.first != "[" else { return try splitBracketed(text) }
    guard let colon = text.firstIndex(of: ":") else { return (text[...], nil) }
    guard !text[colon...].hasPrefix("://") else {
      throw AddressProblem("it is a URL: it must be a host and a port alone, such as web-1:7000")
    }
    let rest = text[text.index(after: colon)...]
    guard rest.contains(":") else { return (text[..<colon], rest) }
    // Several colons mean IPv6. Reject text like `::1:7000`, which is valid IPv6 but almost
    // certainly an address and a port without brackets.
    if let endpoint = Endpoint(address: text, port: 0), endpoint.isIPv6, endpoint.high == 0,
      (0x1000...0xFFFF_FFFF).contains(endpoint.low)
    {
      throw AddressProblem(
        "an IPv6 address before a port must have brackets, as in [::1]:7000"
      )
    }
    return (text[...], nil)
  }

  private static func splitBracketed(
    _ text: String
  ) throws(AddressProblem) -> (host: Substring, port: Substring?) {
    let parts = text.dropFirst()
      .split(separator: "]", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, parts[0].contains(":"), parts[1].isEmpty || parts[1].first == ":" else {
      throw AddressProblem(
        "the brackets are wrong: they must be around an IPv6 address, as in [::1]:7000"
      )
    }
    return (parts[0], parts[1].isEmpty ? nil : parts[1].dropFirst())
  }

  private static func parsePort(_ text: Substring) throws(AddressProblem) -> UInt16 {
    guard !text.isEmpty else {
      throw AddressProblem("the port is missing: it must be a number from 1 to 65535")
    }
    guard text.utf8.allSatisfy(isDigit) else {
      throw AddressProblem("the port is “\(text)”: it must be a number from 1 to 65535")
    }
    guard let port = UInt16(text) else {
      throw AddressProblem("the port is \(text): it must be at most 65535")
    }
    return port
  }

  private static func parseHost(_ text: String) throws(AddressProblem) -> Host {
    if let endpoint = Endpoint(address: text, port: 0) { return .address(endpoint) }
    guard !text.contains(":") else { throw problem(withIPv6: text) }
    if let invalid = text.unicodeScalars.first(where: { !isHostNameCharacter($0) }) {
      throw AddressProblem(
        "“\(invalid)” can't be in a host name: it must have only ASCII letters, digits, -, _ and ."
      )
    }
    let labels = text.utf8.split(separator: UInt8(ascii: "."))
    guard let last = labels.last, text.utf8.count <= 253 else {
      throw AddressProblem("it is not a host name: it must have 1 to 253 characters, not only dots")
    }
    // Reject a numeric last label: the resolver would read `1.2.3` as the IPv4 address 1.2.0.3.
    guard last.allSatisfy(isDigit) else { return .name(text) }
    throw AddressProblem(
      text.utf8.allSatisfy(isDigit)
        ? "it is only a number: a port must have a colon before it"
        : "it is not an IPv4 address: it must be four numbers from 0 to 255 without leading zeros"
    )
  }

  private static func problem(withIPv6 text: String) -> AddressProblem {
    let parts = text.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, Endpoint(address: String(parts[0]), port: 0) != nil else {
      return AddressProblem(
        "it has more than one colon: it must be an IPv6 address, such as [2001:db8::7]:7000"
      )
    }
    return AddressProblem(
      "the zone is “\(parts[1])”: it must be the interface's number, which `ip link` shows"
    )
  }

  private static func isHostNameCharacter(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar {
    case "a"..."z", "A"..."Z", "0"..."9", "-", ".", "_": true
    default: false
    }
  }

  private static func isDigit(_ byte: UInt8) -> Bool {
    (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
  }
}
