import Foundation

/// The reports of all worker processes in a run.
struct History {
  /// A moment at which a process held a key.
  struct Step {
    let time: Int
    let key: Substring
    let epoch: UInt64
    let process: Int
  }

  private(set) var steps: [Step] = []
  /// The latest time at which each process saw a settled ring.
  private(set) var settled: [Int: Int] = [:]
  private var offsets: [Int: Int] = [:]

  /// The time on the workers' clock.
  static var now: Int { Int(DispatchTime.now().uptimeNanoseconds) }

  /// Parses the complete lines that a process has printed since the last call.
  mutating func read(_ output: String, of process: Int) {
    let rest = output.utf8.dropFirst(offsets[process, default: 0])
    for line in rest.split(separator: 10, omittingEmptySubsequences: false).dropLast() {
      offsets[process, default: 0] += line.count + 1
      let words = Substring(line).split(separator: " ")
      if words.count == 4, words[0] == "holds", let time = Int(words[1]),
        let epoch = UInt64(words[3])
      {
        steps.append(Step(time: time, key: words[2], epoch: epoch, process: process))
      } else if words.count == 2, words[0] == "settled" {
        settled[process] = Int(words[1])
      }
    }
  }

  var lockCount: Int { Set(steps.map { "\($0.key) \($0.epoch)" }).count }

  /// The steps that follow a step with a higher epoch, or another process's step with the same
  /// epoch.
  ///
  /// The steps of two simultaneous holders alternate, so they show up here.
  var violations: [String] {
    var latest: [Substring: Step] = [:]
    return steps.sorted { $0.time < $1.time }.compactMap { step in
      guard let last = latest.updateValue(step, forKey: step.key) else { return nil }
      let isSameLock = step.epoch == last.epoch && step.process == last.process
      return isSameLock || step.epoch > last.epoch ? nil : "\(step) follows \(last)"
    }
  }
}
