# Catches faults of the example in docs/cart-service, and requests that it fails in rolling updates
# behind HAProxy.
#
# Reads: library integrations docs/cart-service/
source .ci/lib/builds.sh

build_cart_service() {
  rm -f docs/cart-service/Package.resolved
  build_tests .build-carts --package-path docs/cart-service -debug-info-format none
}

needs_lab
needs haproxy haproxy
needs /usr/include/sqlite3.h libsqlite3-dev
once build_cart_service
in_real_time

tested_slowly .build-carts/debug/CartServicePackageTests.xctest
bounded python3 -B Tests/Scenes/rollouts.py .build-carts/debug/CartService \
  "${UPDATES:-10}"
