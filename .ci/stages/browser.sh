# Catches faults of the status page's script, in Chromium and with real nodes. It leaves pictures of
# the page in .build/ci/browser/pictures, also those that the documentation shows.
#
# Reads: library command Tests/Support/RingProcess/
source .ci/lib/builds.sh

needs_namespaces
needs python3 python3
needs chromium chromium
build_ring_process() { built -c release --product RingProcess "${static[@]}"; }
once build_release
once build_ring_process
in_real_time
in_own_network timeout 900 python3 -B Tests/Scenes/page.py .build-static/release \
  "$results/pictures"
