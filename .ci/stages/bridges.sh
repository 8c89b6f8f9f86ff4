# Catches faults of the traits for swift-log, swift-metrics and swift-service-lifecycle.
source .ci/lib/builds.sh

once build_integrations
in_real_time
tested_slowly "$integration_tests" --filter '^BridgeTests\.'
