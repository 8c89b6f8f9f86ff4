import GrapevineHandOver
import GrapevineSimulation

/// A trial that runs ``SimulatedWorker``s, and decides what their work does.
protocol WorkerHost: AnyObject {
  var simulation: Simulation { get }
  var rules: RingRules { get }
  var ringKeys: [RingKey] { get }
  /// The drain period, or nil if work keeps its key until it has ended.
  var drain: Duration? { get }
  var givesUpLoads: Bool { get }

  func randomStepTime() -> Duration
  func startWork(under ticket: LockTicket, on worker: SimulatedWorker)
  /// Must lead to a call of the worker's `finish`.
  func cancelWork(under ticket: LockTicket, on worker: SimulatedWorker)
  /// Sees each action after the worker has performed it.
  func observe(_ action: HandOverAction, of worker: SimulatedWorker)
  /// Ends the process of a worker that has handed over its keys.
  func retire(_ worker: SimulatedWorker)
}
