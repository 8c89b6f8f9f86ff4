/// Collects the reports of all live members.
struct Checkup: Sendable {
  /// What one member has sent so far.
  struct Answer: Sendable {
    fileprivate var pages: [ReportPage] = []
    fileprivate(set) var report: MemberReport?

    fileprivate var missingPages: [UInt8] {
      (0..<(pages.first?.count ?? 1)).filter { index in !pages.contains { $0.index == index } }
    }
  }

  let number: SequenceNumber
  private(set) var answers: [MemberKey: Answer] = [:]
  /// When to ask again; `never` once the checkup is complete.
  private(set) var nextDue: Instant
  private let deadline: Instant
  private var awaited: [MemberKey]
  private var cursor: Int = 0

  static var timeLimit: TimeAmount { .seconds(4) }
  /// The pause between two passes over the awaited members.
  private static var pause: TimeAmount { .milliseconds(150) }

  init(_ node: inout LocalNode) {
    (number, nextDue) = (node.nextSequence(), node.clock)
    awaited = [node.key] + node.livePeers
    let passTime = awaited.count / InquiryBatch.memberLimit * InquiryBatch.pause
    deadline = node.clock.advanced(by: Self.timeLimit + 2 * passTime)
    for key in awaited { answers[key] = Answer() }
  }

  var isComplete: Bool { nextDue == .never }

  /// Returns the requests for the next members.
  mutating func advance(_ reporter: inout Reporter, _ node: inout LocalNode) -> [InquiryBatch] {
    if cursor == 0 {
      awaited.removeAll { [answers] key in
        answers[key]?.report != nil || !node.members.isLive(key)
      }
    }
    guard !awaited.isEmpty, node.clock < deadline else {
      end()
      return []
    }
    var requests: [InquiryBatch] = []
    for key in awaited[cursor...].prefix(InquiryBatch.memberLimit) {
      cursor += 1
      guard node.members.contains(key), let answer = answers[key] else { continue }
      for page in answer.missingPages {
        if key == node.key {
          record(reporter.page(page, for: number, &node), from: key)
        } else {
          requests.append(InquiryBatch(.report(checkup: number, page: page), number, [key]))
        }
      }
    }
    if cursor == awaited.count { cursor = 0 }
    nextDue = node.clock.advanced(by: cursor == 0 ? Self.pause : InquiryBatch.pause)
    return requests
  }

  mutating func end() { nextDue = .never }

  mutating func record(_ page: ReportPage, from peer: MemberKey) {
    guard !isComplete, var answer = answers[peer], answer.report == nil else { return }
    defer { answers[peer] = answer }
    guard page.index < page.count else { return }
    answer.pages.removeAll {
      $0.edition != page.edition || $0.count != page.count || $0.index == page.index
    }
    answer.pages.append(page)
    guard answer.missingPages.isEmpty else { return }
    let bytes = exchange(&answer.pages, with: []).sorted { $0.index < $1.index }.flatMap(\.content)
    answer.report = try? MemberReport(bytes.span)
  }
}
