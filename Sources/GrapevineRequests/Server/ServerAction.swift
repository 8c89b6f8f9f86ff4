package import GrapevineCore

/// An action that the driver of a ``Server`` must perform, in the order emitted.
package enum ServerAction: Sendable {
  /// Run the handler, send its response, and report its end.
  case start(Job)
  case cancel(Int)
  /// Let a handler go on that has waited for its key's readers, or have it send this refusal.
  case resume(Int, refusal: CallResponse?)
  /// Respond to a call that has reached no handler.
  case refuse(IncomingCall, CallResponse)
  /// The shard's last request has ended.
  case unload(shard: Int)
  /// Renew the shard's lock, because its memory may differ from the storage.
  case reload(shard: Int)
  /// Report a handler that has long outlasted its caller, and how many such handlers run.
  case reportStuck(count: Int)
}

/// A request as its handler sees it.
package final class Job: Sendable {
  /// Identifies the request within its server; later arrivals have higher numbers.
  package let number: Int
  package let call: IncomingCall
  /// The question about a key, or nil for a plain question.
  package let request: ShardRequest?
  /// The requests that wait for this one.
  let callers: CallChain
  private let takesTurn: Bool

  init(number: Int, call: IncomingCall, request: ShardRequest?, takesTurn: Bool) {
    (self.number, self.call, self.request, self.takesTurn) = (number, call, request, takesTurn)
    callers = CallChain(context: call.context)
  }

  /// Whether ``chain`` has any request.
  package var hasTurns: Bool { takesTurn || !callers.isEmpty }

  /// The chain that the handler's own calls carry.
  package var chain: CallChain {
    var chain = callers
    if takesTurn { chain.append(call.id) }
    return chain
  }

  /// The depth of the handler's own questions about keys.
  package var nextDepth: UInt8 { min(request?.depth ?? 0, .max - 1) + 1 }
}

/// What the program has stated about the requests of one topic.
package struct ServerRules: Sendable {
  /// The most handlers that work at once; nil leaves that to a ``RunWindow``.
  package var runLimit: Int?
  /// The most requests that wait, and the most bytes that they may have.
  package var queueLimit: (count: Int, size: Int)
  /// The number of shards, or nil for plain questions.
  package var shardCount: Int?
  /// Whether a key's requests run one at a time, in the order of their arrival.
  package var ordersKeys: Bool = false
  /// How long a handler may run after its caller's timeout before it is cancelled.
  package var overtime: TimeAmount = .zero
  /// Whether the server reacts to timeouts; only the survey's control runs don't.
  package var shedsLoad: Bool = true

  package init(runLimit: Int?, queueLimit: (count: Int, size: Int)) {
    (self.runLimit, self.queueLimit) = (runLimit, queueLimit)
  }
}
