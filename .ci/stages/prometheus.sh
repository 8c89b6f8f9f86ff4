# Catches metrics of a running program, and rules for alerts, that Prometheus can't read.
#
# Reads: Sources/Grapevine/Diagnostics/Metrics/ docs/examples/alerts.yaml
source .ci/lib/builds.sh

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

needs promtool prometheus
promtool check rules docs/examples/alerts.yaml
once build_release
in_real_time
prometheus_reads
