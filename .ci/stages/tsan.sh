# Catches data races in nodes and the transport.
#
# Reads: library integrations Tests/GrapevineTransportTests/ Tests/GrapevineTests/ Tests/Support/
source .ci/lib/builds.sh

build_thread() { build_some_tests thread 'GrapevineTests GrapevineTransportTests' --sanitize=thread; }
tests=.build-thread/debug/GrapevinePackageTests.xctest

needs promtool prometheus
once build_thread
in_real_time
# Together, tests with time limits would keep each other waiting for a processor.
tested_slowly "$tests" --no-parallel --skip "$unsanitized|HostileTests"
