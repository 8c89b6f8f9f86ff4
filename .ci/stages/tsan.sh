# Catches data races in nodes and the transport.
source .ci/lib/builds.sh

needs promtool prometheus
build_sanitized thread
# Together, tests with time limits would keep each other waiting for a processor.
tested_slowly "${sanitized[@]}" --no-parallel \
  --filter '^(GrapevineTransportTests|GrapevineTests)\.' --skip "$unsanitized|HostileTests"
