# Catches faults of sharded work in real processes, under rolling updates, kills, pauses and cuts: a
# shard with two workers or none, a holder that a fenced store refuses, and requests that are lost,
# repeated or failed. It also tests the example in docs/cart-service.
#
# Reads: engine runtime integration-tests Tests/Consumer/ docs/examples/ docs/cart-service/
source .ci/lib/pages.sh

build_cart_service() {
  copy_example cart-service
  # SwiftPM needs an index of the tests to discover them.
  echo "package.targets.last?.swiftSettings = [.unsafeFlags([\"-index-store-path\", \"$test_index\"])]" \
    >>.build-traits/cart-service/Package.swift
  build_tests .build-traits --package-path .build-traits/cart-service "${lean[@]}"
}

needs_lab
needs openssl openssl
needs haproxy haproxy
needs /usr/include/sqlite3.h libsqlite3-dev
once build_examples
once build_consumers
once build_release
once build_integrations
once build_cart_service
in_real_time

beside timeout 600 Tests/Scenes/workers.sh "$examples/ShardWorker"
beside timeout 600 python3 -B Tests/Scenes/fencing.py "$consumers/Fenced"
beside bounded python3 -B Tests/Scenes/zones.py "$optimized/Zoned" "$grapevine_program"
wait_for_all

echo '--- the cart service behind HAProxy'
tested_slowly "$integrations/CartServicePackageTests.xctest"
bounded python3 -B Tests/Scenes/rollouts.py "$integrations/CartService" 3

echo '--- a shop, beside an election, presence and busy writers'
bounded python3 -B Tests/Scenes/shop.py "$integrations/shop" udp 2 10 1 NodeService kills default
