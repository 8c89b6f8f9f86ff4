# Catches faults of the trait Encryption: in its ciphers, and in nodes and commands that use them.
#
# Reads: library command eval/Sealing/ Tests/GrapevineTests/ Tests/Support/
source .ci/lib/builds.sh

build_encryption() {
  build_some_tests encryption 'GrapevineTests GrapevineMain sealing' --traits Encryption \
    -debug-info-format none
}

needs_namespaces
needs openssl openssl
once build_encryption
in_real_time
tested_slowly .build-encryption/debug/GrapevinePackageTests.xctest \
  --filter 'EncryptionTests|SealTests|SealedStreamTests|[.]MessageTests|StatusPageTests'
KEYED=1 timeout 600 Tests/Scenes/commands.sh .build-encryption/debug/grapevine
