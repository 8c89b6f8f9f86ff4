/// What became of an update that was handed over for a push.
enum PushOutcome {
  /// Nothing was sent yet; queued updates go out later in one batch.
  case deferred
  case pushed
  /// Some updates were not pushed, so heartbeats must deliver them.
  case leftToHeartbeats
}
