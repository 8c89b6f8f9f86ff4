# Catches faults of the trait Encryption, in its ciphers and its documentation, and packages that it
# should not bring.
source .ci/lib/pages.sh

flags=(--traits Encryption --scratch-path .build-encryption)

[[ ! -e Package.resolved ]] || fail "Package.resolved is in the way"
trap 'rm -f Package.resolved' EXIT
brought=$(bounded swift package "${flags[@]}" show-dependencies --format flatlist | sort | xargs)
[[ $brought == 'swift-asn1 swift-crypto' ]] || fail "the trait brings $brought"

build_tests .build-encryption --traits Encryption
tested_slowly "${flags[@]}" \
  --filter 'EncryptionTests|SealTests|SealedStreamTests|[.]MessageTests|StatusPageTests'
needs_namespaces
needs openssl openssl
KEYED=1 timeout 600 Tests/Operators/commands.sh .build-encryption/debug/grapevine
documented .build-encryption/debug GrapevineCore GrapevineSharding Grapevine GrapevineEncryption
snippets_of_trait Encryption --scratch-path .build-encryption
