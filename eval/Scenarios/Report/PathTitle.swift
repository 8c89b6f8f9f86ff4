/// Names the rare paths of `simulate` in the words of the glossary.
///
/// The paths' own names are JSON fields, so they can't change.
package enum PathTitle {
  private static let titles: [String: String] = [
    "quiet peace": "idle after convergence", "last deaths": "crashes after convergence",
    "weather": "network change", "stream for want of progress": "stream after a stall",
    "suspicion": "probe", "relay saved a member": "indirect probe answered",
    "accusation": "suspicion", "verdict": "declared down",
    "lone accuser's verdict": "declared down by one observer",
    "grave hit": "member tombstone hit", "grave lost": "member tombstone evicted",
    "stale news": "stale update", "twin": "duplicate name", "spread": "replicated",
    "unfinished spread": "unfinished replication", "unheard leave": "unacknowledged leave",
    "hasty-accusation": "spurious-suspicion", "doubted-verdict": "needless-challenge",
    "forgetful-spread": "repeated-version-request",
  ]
  private static let faultPrefix: String = "quirk "

  package static func of(_ name: String) -> String {
    guard name.hasPrefix(faultPrefix) else { return titles[name] ?? name }
    return "injected " + of(String(name.dropFirst(faultPrefix.count)))
  }
}
