internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore

/// Collects the date, commit and machine details for the header of the HTML report.
enum MachineInfo {
  /// The number of online processors.
  static var processorCount: Int { max(1, Int(sysconf(CInt(_SC_NPROCESSORS_ONLN)))) }

  /// The labeled details of this machine and the current time.
  static var rows: [(String, String)] {
    let model = procFields("model name", in: try? readFile("/proc/cpuinfo")).prefix(1)
    let memory = Double(procSize("MemTotal", in: "/proc/meminfo")) / 0x1p30
    var parts = ["\(processorCount) processors"]
    parts += model.map { $0.joined(separator: " ") }
    if memory > 0 { parts.append("\(memory.fixed(0)) GiB") }
    let kernel = try? "Linux \(readFile("/proc/sys/kernel/osrelease").trimmed)"
    let values: [String?] = [date(time(nil)), commit, parts.joined(separator: ", "), kernel]
    return zip(["date", "commit", "machine", "kernel"], values).compactMap { name, value in
      value.map { (name, $0) }
    }
  }

  /// Formats a time as `2026-11-21 22:30 UTC`.
  static func date(_ moment: time_t) -> String {
    var moment = moment
    var parts = tm()
    gmtime_r(&moment, &parts)
    func twoDigits(_ number: CInt) -> String { number < 10 ? "0\(number)" : "\(number)" }
    let day = "\(parts.tm_year + 1_900)-\(twoDigits(parts.tm_mon + 1))-\(twoDigits(parts.tm_mday))"
    return "\(day) \(twoDigits(parts.tm_hour)):\(twoDigits(parts.tm_min)) UTC"
  }

  /// The Git commit of the working directory; nil outside this package or if Git fails.
  private static var commit: String? {
    let words = ["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"]
    guard access("eval/thresholds.json", R_OK) == 0, let git = ChildProgram.find("git"),
      let child = try? ChildProgram([git] + words, environment: []), child.wait() == 0
    else { return nil }
    return child.lines.first
  }
}
