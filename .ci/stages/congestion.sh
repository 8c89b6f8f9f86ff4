# Catches floods of messages that overrun a thin link, leave it unused, or crowd out TCP.
#
# Reads: library Tests/Consumer/Releases/
source .ci/lib/builds.sh

needs_lab
needs iperf3 iperf3
once build_release
once build_optimized Flooder
in_real_time
timeout 600 python3 -B Tests/Scenes/congestion.py .build-static/release/Flooder
