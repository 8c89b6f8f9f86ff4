import GrapevineCore

extension Node {
  /// Answers `/doctor`: starts a checkup, or returns the result of the one with this number.
  ///
  /// A response never waits for the network, so the client asks again until it is complete.
  func doctorResponse(checkup text: String?) -> HTTPResponse {
    guard status == .active else { return .error(.unavailable, "the node has stopped: \(status)") }
    let number = text.map { SequenceNumber($0) } ?? runtime.withEngine { $0.beginCheckup(now: $1) }
    let (engine, now) = runtime.copyEngine()
    let isRunning = number.map(engine.isRunning) == true
    let diagnosis = isRunning ? nil : engine.diagnosis(now: now)
    // Another client's later checkup may have replaced the result.
    guard let number, let shown = isRunning ? number : engine.lastCheckup else {
      return .error(.badRequest, "there is no checkup “\(text ?? "")”: /doctor starts one")
    }
    return .json { json in
      json.add("node", name)
      json.add("checkup", shown)
      json.add("complete", !isRunning)
      diagnosis?.write(to: &json)
      if diagnosis != nil { json.add("missing", texts: engine.reportedMissingNames) }
    }
  }
}

extension Diagnosis {
  fileprivate func write(to json: inout JSONWriter) {
    json.add("memberCount", entries.count)
    json.add("answerCount", entries.count { $0.report != nil })
    json.add("unanswered", texts: entries.filter { $0.report == nil }.map(\.member.name))
    json.add("omittedCount", entries.reduce(0) { $0 + ($1.report?.omittedCount ?? 0) })
    json.add("problems", each: findings) { json, finding in
      json.add("members", texts: finding.members)
      finding.problem.write(to: &json)
      json.add("reportedBy", texts: finding.witnesses)
    }
  }
}
