# Catches faults of the trait Encryption, and invalid memory accesses in it: in its ciphers, and in
# nodes that use them. The stage `shell` tries the commands with a key.
#
# Reads: runtime Sources/GrapevineEncryption/ Tests/GrapevineTests/ Tests/Support/
source .ci/lib/builds.sh

needs_namespaces
needs openssl openssl
once build_address
in_real_time
# The stage `sanitizers` looks for leaks.
ASAN_OPTIONS=detect_leaks=0 tested_slowly "$address_tests" \
  --filter 'EncryptionTests|SealTests|SealedStreamTests|[.]MessageTests|StatusPageTests'
