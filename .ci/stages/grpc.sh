# Catches faults of the trait GRPC and of the Hummingbird example, in real processes under mutual
# TLS, also behind nginx.
#
# Reads: library integrations integration-tests docs/examples/proxies/
source .ci/lib/builds.sh

# The example's own package. With all traits it shares what has been compiled.
build_hummingbird_node() {
  local folder=.build-traits/hummingbird-node all
  printf -v all '"%s", ' "${traits[@]}"
  mkdir -p "$folder"
  rm -f "$folder/Package.resolved"
  ln -sfn "$PWD/docs/hummingbird-node/Sources" "$folder/Sources"
  sed "s|\"../..\", traits: \[\"ServiceLifecycle\"\]|\"../package\", traits: [$all]|" \
    docs/hummingbird-node/Package.swift >"$folder/Package.swift"
  built --package-path "$folder" --scratch-path .build-traits "${lean[@]}" --product HummingbirdNode
}

needs_lab
needs nginx nginx-light
needs openssl openssl
needs curl curl
needs /etc/ssl/certs/ca-certificates.crt ca-certificates
once build_integrations
once build_hummingbird_node
in_real_time

tested_slowly "$integration_tests" --filter '^(GRPC|HummingbirdExample)Tests\.'
timeout 600 Tests/Scenes/grpc-cluster.sh "$integrations/GRPCMember"
PROXY=1 timeout 600 Tests/Scenes/grpc-cluster.sh "$integrations/GRPCMember"
bounded python3 -B Tests/Scenes/grpc-faults.py "$integrations/GRPCNode"
timeout 300 Tests/Scenes/hummingbird.sh "$integrations/HummingbirdNode"
