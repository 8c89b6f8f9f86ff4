import TestSupport
import Testing

/// Tests on real sockets what encryption protects a node from.
///
/// With the `Encryption` trait the tests use `Keyring`. Without it they use a toy cipher, which
/// encrypts and authenticates just well enough to test the node's part.
@Suite(.serialized, .amongFew, .nodesStay, .timeLimit(.minutes(5))) enum EncryptionTests {}
