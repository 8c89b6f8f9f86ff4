# Catches faults of the trait Etcd against real etcd servers, which the tests start.
#
#   RUNS=200 .ci/run etcd    makes so many runs with random faults
source .ci/lib/pages.sh

package=(--package-path Tests/EtcdTests "${lean[@]}")
flags=("${package[@]}" --scratch-path .build-etcd)

needs_namespaces
needs etcd etcd-server
needs etcdctl etcd-client
needs openssl openssl
needs curl curl
needs /usr/include/zlib.h zlib1g-dev
rm -f Tests/EtcdTests/Package.resolved
TEST_INDEX=$PWD/.build-etcd/$(uname -m)-unknown-linux-gnu/debug/index/store \
  build_tests .build-etcd "${package[@]}"

tested_slowly "${flags[@]}" --skip ChaosTests
draw_fresh_seed
SEED=$fresh patience=$((1800 + 30 * ${RUNS:-0})) tested_slowly "${flags[@]}" --filter ChaosTests

documented_with_c .build-etcd GrapevineCore GrapevineSharding Grapevine GrapevineEtcd
snippets_of_trait Etcd --scratch-path .build-etcd "${lean[@]}"
