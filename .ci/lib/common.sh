# What every stage uses. A stage runs in the root of the repository, and ends at its first error.
set -Eeuo pipefail

# Debian keeps tc and dnsmasq outside of an ordinary user's PATH.
PATH=$PATH:/usr/sbin:/sbin
# A stage chooses its tests and their sizes itself.
unset SLOW FULL SEED CASES FAULT WIRE_FORMAT NODES CRASHES

results=.build/ci/$(basename -s .sh "$0")
mkdir -p "$results"

# Ends the part of a stage that only builds. What follows depends on real time; see lanes.sh.
in_real_time() { [[ -z ${ONLY_BUILD:-} ]] || exit 0; }

# Runs a command unless this run has already done so. If another stage is running it, this waits.
once() {
  (
    flock 9
    [[ ! -e "$RUN/$*.done" ]] || exit 0
    began=$SECONDS
    "$@" 9>&-
    echo $((SECONDS - began)) >"$RUN/$*.done"
  ) 9>"$RUN/$*.lock"
}

# Starts a command in the background, with its output in a file. `wait_for_all` shows that.
#
# It suits scenes that mostly wait, each in a network of its own.
beside() {
  local output=$results/beside-${#running[@]}
  echo "+ $*" >"$output"
  # Without job control, the command would ignore SIGINT, which scenes send.
  set -m
  (time "$@") </dev/null >>"$output" 2>&1 &
  set +m
  running+=($!)
}
running=()
TIMEFORMAT='took %0R s'

# Waits for the commands that `beside` has started, and fails if any has failed.
wait_for_all() {
  local number failures=()
  for number in "${!running[@]}"; do
    wait "${running[number]}" || failures+=("failed: $(head -n 1 "$results/beside-$number")")
    cat "$results/beside-$number"
  done
  running=()
  ((${#failures[@]} == 0)) || fail "$(printf '%s\n' "${failures[@]}")"
}

fail() {
  echo "$*" >&2
  exit 1
}

# Runs a command, which counts as hung after `patience` seconds.
bounded() {
  timeout --kill-after=10 "${patience:-1800}" "$@"
}

# Runs a command that must exit with the status $1; its output is in $results/refused.
exits_with() {
  local wanted=$1 status=0
  shift
  "$@" >"$results/refused" 2>&1 || status=$?
  [[ $status == "$wanted" ]] || fail "$* exits with $status, not $wanted"
}

# Installs the Debian package $2 unless the command or file $1 is there.
needs() {
  if command -v "$1" >/dev/null || [[ $1 == /* && -e $1 ]]; then return; fi
  flock "$RUN/apt" sh -c 'apt-get update && apt-get install -y --no-install-recommends "$0"' "$2" \
    >"$results/installed" 2>&1 || {
    tail -n 3 "$results/installed"
    fail "$1 is missing, and can't be installed: as root, run apt-get install $2"
  }
  echo "installed $2"
}

# What tests and scripts need to make networks of their own.
needs_namespaces() {
  needs ip iproute2
  needs unshare util-linux
}

# What the scenes in Python need for their hosts.
needs_lab() {
  needs_namespaces
  needs python3 python3
  needs nft nftables
}

# Runs a command with a loopback of its own, so that fixed ports are free.
in_own_network() {
  local users=()
  ((EUID == 0)) || users=(--user --map-root-user)
  unshare "${users[@]}" --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
}

# The compiler is faster if malloc uses huge pages, and caches more for each thread.
fast_malloc=GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=4096

# Runs `swift build` with these arguments. Only warnings and errors are printed.
#
# SwiftPM passes traits to the compiler in the order of a set, and a new order compiles all again.
built() {
  bounded env "$fast_malloc" SWIFT_DETERMINISTIC_HASHING=1 swift build "$@" 2>&1 | without_progress |
    tee "$results/built"
}

# Runs a command that runs tests; it also fails if it finds no test.
tested() {
  bounded "$@" 2>&1 | sed -u 's/\x1b\[[0-9;]*m//g' | tee "$results/tests" | without_progress
  grep -aqE 'Test run with [1-9][0-9]* tests? .*passed' "$results/tests" || fail "no test was run"
}

# Runs the test program $1 with the slow tests. A skipped test is an error.
#
# `swift test` would lock the build folder for the whole time, and so stop the other lane.
tested_slowly() {
  SLOW=1 tested "$1" --testing-library swift-testing "${@:2}"
  ! grep -aE '^➜ (Test|Suite) .* skipped' "$results/tests" || fail "these tests were skipped"
}

# Runs the test program $1 with the slow tests, of which at least one must fail.
tests_fail() {
  SLOW=1 exits_with 1 bounded "$1" --testing-library swift-testing "${@:2}"
  grep -aqE 'Test run with [1-9][0-9]* tests? .*failed' "$results/refused" ||
    fail "the tests did not finish: $(tail -n 50 "$results/refused")"
}

# Drops the lines on what began or passed, and the linker's on each symbol of a sanitizer.
without_progress() {
  grep -avE --line-buffered -e '^(◇ |\[[0-9]+/[0-9]+\] |✔ (Suite|Test [^r]))' \
    -e '" started\.$' -e '^Build(ing for| of .* complete| complete)' \
    -e 'ld\.gold: warning: Cannot export local symbol' || true
}
