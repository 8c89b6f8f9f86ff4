# Runs stages: those of the gate and the nightly ones one by one, and then the others in three lanes.
#
# Stages in real time mostly wait, and run one by one in the first lane. The other two use the idle
# processors at the lowest priority: they make its builds, and then run the remaining stages. One
# such lane isn't enough, because an optimized build or a seed often uses only one processor.

# Waits for other runs, because they use the same folders. Stages don't inherit the lock.
lock_checkout() {
  mkdir -p .build/ci
  exec 8>.build/ci/lock
  flock --nonblock 8 || { echo "waiting for another run in this checkout to end" && flock 8; }
}

run_stages() {
  local stage checks=() in_real_time=() reversed=() computing=()
  for stage; do
    if [[ " ${gate[*]} ${nightly[*]} " == *" $stage "* ]]; then
      checks+=("$stage")
    elif grep -qx in_real_time ".ci/stages/$stage.sh"; then
      in_real_time+=("$stage")
    else
      computing+=("$stage")
    fi
  done
  trap 'end_descendants $$; echo "interrupted; what has passed is recorded"; exit 130' INT QUIT TERM HUP
  start_lane run_each "${checks[@]}"
  wait
  if ((${#in_real_time[@]} == 0)); then
    start_lane run_each "${computing[@]}"
  else
    start_lane run_each "${in_real_time[@]}"
    start_lane when_idle build_and_compute "${in_real_time[@]}"
    # From the other end, so that the two lanes wait for the same build only once.
    mapfile -t reversed < <(printf '%s\n' "${in_real_time[@]}" | tac)
    start_lane when_idle build_and_compute "${reversed[@]}"
  fi
  wait
}

start_lane() {
  # Without job control, all programs of the lane would ignore SIGINT, which tests send.
  set -m
  "$@" </dev/null &
  set +m
}

when_idle() {
  local is_quiet=yes
  # A nice value would not last: SwiftPM resets it for the compilers.
  chrt --idle --pid 0 "$BASHPID"
  "$@"
}

# Makes the builds of the given stages, and then runs stages that only compute.
build_and_compute() {
  local stage
  for stage; do
    # If this fails, the stage itself repeats the failure and shows it.
    ONLY_BUILD=1 bash ".ci/stages/$stage.sh" 8>&- >/dev/null 2>&1 || true
  done
  run_each "${computing[@]}"
}

# Runs each of the stages that no other lane has taken.
run_each() {
  local stage began result log
  for stage; do
    mkdir "$RUN/$stage.taken" 2>/dev/null || continue
    began=$SECONDS result=passed log=.build/ci/$stage/log
    mkdir -p "${log%/*}"
    if [[ -v is_quiet ]]; then
      echo "=== $stage, in the background"
      bash ".ci/stages/$stage.sh" 8>&- >"$log" 2>&1 || { result=FAILED && tail -n 30 "$log"; }
    else
      echo "=== $stage"
      bash ".ci/stages/$stage.sh" 8>&- 2>&1 | tee "$log" || result=FAILED
    fi
    echo "=== $stage $result in $((SECONDS - began)) s"
    record "$stage" "$(printf '%s in %4d s' "$result" $((SECONDS - began)))"
  done
}

# Ends all processes below the process $1. A signal to its group would miss those under `timeout`.
end_descendants() {
  local child children
  children=$(grep -ls "^PPid:.$1\$" /proc/[0-9]*/status | cut -d / -f 3) || true
  [[ $1 == "$$" ]] || kill "$1" 2>/dev/null || true
  for child in $children; do end_descendants "$child"; done
}
