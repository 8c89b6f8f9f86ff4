# Catches two holders, or requests that are lost, repeated or failed, in real processes under random
# kills, pauses and cuts: of `grapevine lead`, of locks in etcd, and of a shop on each transport.
source .ci/lib/builds.sh
source .ci/lib/budget.sh

# Five busy servers on an unoptimized gRPC need more than two cores, and miss their deadlines.
build_shop() {
  GRAPEVINE=$PWD/.build-traits/package built -c release --product shop \
    --package-path Tests/Integrations --scratch-path .build-traits "${lean[@]}"
}

leaders() { bounded python3 -B Tests/Scenes/lead-faults.py "$grapevine_program" 120 "$seed"; }
etcd_locks() { SEED=$seed RUNS=3 tested_slowly "$integration_tests" --filter '^EtcdTests\.ChaosTests'; }
shop() {
  once build_shop
  bounded python3 -B Tests/Scenes/shop.py .build-traits/release/shop "$1" 4 30 "$seed"
}

needs_lab
needs etcd etcd-server
needs etcdctl etcd-client
needs openssl openssl
needs curl curl
once build_release
once build_integrations
within_minutes 90 leaders etcd_locks 'shop '{udp,tcp,encrypted,grpc}
