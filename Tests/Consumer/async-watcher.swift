import Grapevine

// `.ci/run snippets` checks that the compiler gives the warning that the manual promises.
struct Audit {}

extension Audit: Watcher {
  // expected-warning @+2 {{nearly matches defaulted requirement}}
  // expected-note @+1 * {{}}
  func didJoin(_ member: MemberID) async {}
}
