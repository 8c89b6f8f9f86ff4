# Catches faults of the trait Etcd against real etcd servers, which the tests start.
#
# Reads: integrations integration-tests
source .ci/lib/builds.sh

hung_member='leaves a hung member'

needs_namespaces
needs etcd etcd-server
needs etcdctl etcd-client
needs openssl openssl
needs curl curl
once build_integrations
in_real_time

tested_slowly "$integration_tests" --filter '^EtcdTests\.' --skip "ChaosTests|$hung_member"
# Two timeouts can use up most of its lease, so no other test's servers may start beside it.
tested_slowly "$integration_tests" --filter "$hung_member"
