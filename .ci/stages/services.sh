# Catches faults of sharded work in real processes, under rolling updates, kills, pauses and cuts: a
# shard with two workers or none, a holder that a fenced store refuses, and requests that are lost,
# repeated or failed. It also tests the example in docs/cart-service.
#
#   UPDATES=20 .ci/run services      makes so many rolling updates of the carts alone
#   DURATION=600 .ci/run services    injects random faults for so many seconds per kind of lock
#   TRANSPORTS=grpc .ci/run services uses only these transports
#
# Reads: library integrations integration-tests command Tests/Consumer/ docs/examples/
# Reads: docs/cart-service/
source .ci/lib/builds.sh

# Five busy servers on an unoptimized gRPC need more than two cores, and miss their deadlines.
build_shop() {
  GRAPEVINE=$PWD/.build-traits/package built -c release --product shop \
    --package-path Tests/Integrations --scratch-path .build-traits "${lean[@]}"
}

build_cart_service() {
  rm -f docs/cart-service/Package.resolved
  build_tests .build-carts --package-path docs/cart-service -debug-info-format none
}

needs_lab
needs openssl openssl
needs haproxy haproxy
needs /usr/include/sqlite3.h libsqlite3-dev
once build_consumers
once build_release
once build_optimized Zoned
once build_integrations
once build_shop
once build_cart_service
in_real_time

echo '--- the example ShardWorker, and a fenced store'
timeout 600 Tests/Scenes/workers.sh "$consumers/ShardWorker"
timeout 600 python3 -B Tests/Scenes/fencing.py "$consumers/Fenced"

echo '--- a zone is cut off'
bounded python3 -B Tests/Scenes/zones.py .build-static/release/Zoned "$grapevine_program"

echo '--- the cart service behind HAProxy'
tested_slowly .build-carts/debug/CartServicePackageTests.xctest
bounded python3 -B Tests/Scenes/rollouts.py .build-carts/debug/CartService "${UPDATES:-10}"

echo '--- a shop on each transport, beside an election, presence and busy writers'
updates=${UPDATES:-4} duration=${DURATION:-30}
draw_fresh_seed
for transport in ${TRANSPORTS:-udp tcp encrypted grpc}; do
  patience=$((30 * updates + 2 * duration + 900)) bounded python3 -B \
    Tests/Scenes/shop.py .build-traits/release/shop \
    "$transport" "$updates" "$duration" "$fresh"
done
