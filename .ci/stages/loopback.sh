# Catches scenarios that fail on real sockets with 64 optimised nodes, and metrics of a running
# program that Prometheus can't read.
#
# Reads: library command eval docs/examples/three-terminals.sh docs/examples/alerts.yaml
source .ci/lib/eval.sh

# The metrics of a node that knows another must pass `promtool check metrics`.
prometheus_reads() {
  local text=$results/prometheus first=$results/first-node address waiting
  sleep 30 | "$grapevine_program" node --bind 127.0.0.1:0 --name first >"$first" &
  for ((waiting = 0; waiting < 100; waiting++)); do
    address=$(grep -aoE -- '--join [0-9.:]+' "$first" | cut -d ' ' -f 2) && break
    sleep 0.1
  done
  { sleep 3; echo prometheus; echo leave; } |
    "$grapevine_program" node --bind 127.0.0.1:0 --name second --join "$address" >"$text.said"
  kill %sleep 2>/dev/null || true
  sed -nE 's/^ *(# |grapevine_)/\1/p' "$text.said" >"$text"
  grep -q '^grapevine_peer_phi{peer="first"}' "$text"
  promtool check metrics <"$text" >"$text.verdict" 2>&1 || fail "promtool: $(cat "$text.verdict")"
  [[ ! -s $text.verdict ]] || fail "promtool: $(cat "$text.verdict")"
  echo "promtool accepts $(grep -vc '^#' "$text") samples"
}

needs_namespaces
needs promtool prometheus
promtool check rules docs/examples/alerts.yaml
once build_release
in_real_time
evaluated propagate --network loopback --nodes 64 --runs 5
evaluated propagate --network loopback --nodes 64 --runs 5 --loss 0.25
evaluated discover --network loopback --nodes 64 --runs 2
evaluated bootstrap --network loopback --nodes 64 --runs 2
evaluated idle --network loopback --nodes 64 --duration 5s
evaluated sync --network loopback --keys 10000 --runs 2
evaluated sync --live --network loopback --nodes 8 --keys 10000 --runs 1
evaluated detect --network loopback --nodes 64 --runs 2 --kill both
evaluated load --network loopback --nodes 64 --duration 5s
evaluated compare push --network loopback --nodes 8 --runs 1 --duration 1s --interval 100ms
evaluated calls
evaluated messages --speed
evaluated messages --overload
evaluated handover
evaluated reads --runs 1
evaluated ring --nodes 5
evaluated report "$results/report.html" --nodes 16 --runs 10
[[ $(grep -c '<figure' "$results/report.html") == 10 ]] || fail "plots are missing"
! grep -qi -e 'http' -e '<script' "$results/report.html" || fail "the page needs a network"
in_own_network timeout 120 docs/examples/three-terminals.sh "$PWD/$grapevine_program"
prometheus_reads
