import TestSupport
import Testing

/// Tests a node against network attackers, on real sockets.
///
/// The node runs in a child process, so that its memory and descriptors can be measured from
/// outside. `FULL=1` runs the attacks at the sizes that the default settings are designed for.
@Suite(.timeLimit(.minutes(10))) enum HostileTests {}
