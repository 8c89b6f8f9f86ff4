# Catches floods of messages that overrun a thin link, leave it unused, or crowd out TCP.
source .ci/lib/builds.sh

needs_namespaces
needs iperf3 iperf3
built -c release --package-path Tests/Consumer/Releases --scratch-path .build-flooder \
  --product Flooder
timeout 600 Tests/Consumer/congestion.sh .build-flooder/release/Flooder
