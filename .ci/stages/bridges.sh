# Catches faults of the traits for logs, metrics, traces and service groups.
#
# Reads: integrations integration-tests
source .ci/lib/builds.sh

once build_integrations
in_real_time
tested_slowly "$integration_tests" --filter '^BridgeTests\.'
