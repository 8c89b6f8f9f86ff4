public import GrapevineCore

extension Node {
  /// The node's current problems, oldest first.
  ///
  /// The log, the status page and the metric `grapevine_problems` show the same list. A problem
  /// can stay listed for up to a minute after its cure.
  public var problems: [Problem] { log.problems.current }

  /// Lists that no seed answers, for a command that has already printed that.
  package func listAsAlone(_ failures: [AddressFailure]) { log.reportAlone(failures, logs: false) }
}

extension Problem {
  func write(to json: inout JSONWriter) {
    json.add("kind", kind.rawValue)
    json.add("name", subject)
    json.add("problem", cause)
    json.add("fix", cure)
    json.add("ageSeconds", duration.components.seconds)
  }
}
