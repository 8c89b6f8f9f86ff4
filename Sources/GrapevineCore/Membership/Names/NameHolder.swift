/// What a refusal says about the process that has the opener's name.
enum NameHolder: UInt8 {
  case silent = 0
  case answering = 1
  /// It answers, but has announced that it leaves.
  case leaving = 2

  /// For how long after its start a node extends its joins for a leaving holder.
  static var leaveLimit: TimeAmount { .seconds(300) }
}
