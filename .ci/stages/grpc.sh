# Catches faults of the trait GRPC and of the Hummingbird example, in real processes under mutual
# TLS, also behind nginx.
source .ci/lib/pages.sh

# It shares the compiled packages with the stage etcd.
package=(--package-path Tests/GRPCTests "${lean[@]}")

needs_namespaces
needs nginx nginx-light
needs openssl openssl
needs curl curl
needs python3 python3
needs nft nftables
needs /etc/ssl/certs/ca-certificates.crt ca-certificates
needs /usr/include/zlib.h zlib1g-dev
rm -f Tests/GRPCTests/Package.resolved docs/hummingbird-node/Package.resolved
TEST_INDEX=$PWD/.build-etcd/$(uname -m)-unknown-linux-gnu/debug/index/store \
  build_tests .build-etcd "${package[@]}"

tested_slowly "${package[@]}" --scratch-path .build-etcd
timeout 600 Tests/GRPCTests/cluster.sh .build-etcd/debug/GRPCMember
PROXY=1 timeout 600 Tests/GRPCTests/cluster.sh .build-etcd/debug/GRPCMember
bounded python3 -B Tests/GRPCTests/scenes.py .build-etcd/debug/GRPCNode

documented_with_c .build-etcd GrapevineCore GrapevineSharding Grapevine GrapevineGRPC
snippets_of_trait GRPC --scratch-path .build-etcd "${lean[@]}"

built --package-path docs/hummingbird-node --scratch-path .build-etcd "${lean[@]}" \
  --product HummingbirdNode
timeout 300 Tests/GRPCTests/hummingbird.sh .build-etcd/debug/HummingbirdNode
