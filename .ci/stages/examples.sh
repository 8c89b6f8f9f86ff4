# Catches programs of docs/examples that don't print what they promise.
#
# Reads: engine runtime command docs/examples/ Tests/Consumer/
source .ci/lib/pages.sh

# Runs the program $1 of docs/examples, which must print a line for each of the patterns behind.
shows() {
  local program=$1 pattern
  shift
  timeout 60 "$examples/$program" | tee "$results/$program"
  for pattern; do grep -q "$pattern" "$results/$program" || fail "$program shows no $pattern"; done
}

needs_namespaces
once build_debug
once build_examples
in_real_time

install .build/debug/grapevine "$examples"
shows ThreeNodes '^web-2#.* is down$' '^1 of 1 acknowledged: web-1#'
shows WorkSharding '^worker-. ends its work$'
shows CacheInvalidation '^web-3 still caches ..user/2..$'
shows FileSearch '^store-2 has a.txt: hello$' '^no answer: store-3#'
shows RollingCommand '^worker-2 runs v2$' '^stopped: worker-3#.*DiskFull' '^worker-1 goes back'
beside timeout 120 Tests/Scenes/first-program.sh "$examples/FirstProgram"
beside timeout 300 Tests/Scenes/member-watcher.sh "$examples/MemberWatcher"
beside timeout 300 Tests/Scenes/services.sh "$examples"
beside timeout 300 Tests/Scenes/shared-state.sh "$examples"
beside in_own_network timeout 120 docs/examples/three-terminals.sh "$examples/grapevine"
wait_for_all
