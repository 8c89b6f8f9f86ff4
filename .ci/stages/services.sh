# Catches requests that a sharded service loses, repeats or fails, in real processes under rolling
# updates, kills, pauses and cuts, beside an election, presence and busy writers, on each transport.
#
#   UPDATES=20 .ci/run services      makes so many rolling updates of the carts alone
#   DURATION=600 .ci/run services    injects random faults for so many seconds per kind of lock
#   TRANSPORTS=grpc .ci/run services uses only these transports
#
# Reads: library integrations integration-tests
source .ci/lib/builds.sh

# Five busy servers on an unoptimized gRPC need more than two cores, and miss their deadlines.
build_shop() {
  GRAPEVINE=$PWD/.build-traits/package built -c release --product shop \
    --package-path Tests/Integrations --scratch-path .build-traits "${lean[@]}"
}

needs_lab
needs openssl openssl
once build_integrations
once build_shop
in_real_time

updates=${UPDATES:-4} duration=${DURATION:-30}
draw_fresh_seed
for transport in ${TRANSPORTS:-udp tcp encrypted grpc}; do
  patience=$((30 * updates + 2 * duration + 900)) bounded python3 -B \
    Tests/Scenes/shop.py .build-traits/release/shop \
    "$transport" "$updates" "$duration" "$fresh"
done
