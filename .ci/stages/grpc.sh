# Catches faults of the trait GRPC and of the Hummingbird example, in real processes under mutual
# TLS. The stage `scenes` adds nginx and accidents.
#
# Reads: integrations integration-tests
source .ci/lib/builds.sh

build_hummingbird_node() {
  copy_example hummingbird-node
  built --package-path .build-traits/hummingbird-node --scratch-path .build-traits "${lean[@]}" \
    --product HummingbirdNode
}

needs_lab
needs openssl openssl
needs curl curl
needs /etc/ssl/certs/ca-certificates.crt ca-certificates
once build_integrations
once build_hummingbird_node
in_real_time

tested_slowly "$integration_tests" --filter '^(GRPC|HummingbirdExample)Tests\.'
beside timeout 600 Tests/Scenes/grpc-cluster.sh "$integrations/GRPCMember"
beside timeout 300 Tests/Scenes/hummingbird.sh "$integrations/HummingbirdNode"
wait_for_all
