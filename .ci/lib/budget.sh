# Gives a nightly stage a budget of time.
source .ci/lib/common.sh

# Runs the commands after $1 in turn, and starts none after MINUTES minutes, by default $1. A command
# that fails ends only its own step.
#
# Each step has the next `seed`, which also picks the command. So FRESH, the first seed, repeats it.
within_minutes() {
  local end=$((SECONDS + 60 * ${MINUTES:-$1})) commands=("${@:2}") seed step count=0 findings=()
  seed=${FRESH:-$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')}
  while ((count == 0 || SECONDS < end)); do
    read -ra step <<<"${commands[seed % ${#commands[@]}]}"
    echo "--- FRESH=$seed: ${step[*]}"
    # In a condition, the step would go on after an error.
    set +e
    (set -e && "${step[@]}")
    (($? == 0)) || findings+=("${step[*]} failed; to repeat: FRESH=$seed MINUTES=0 .ci/run ${results##*/}")
    set -e
    seed=$((seed + 1)) count=$((count + 1))
  done
  echo "$count steps of ${#commands[@]} kinds"
  ((${#findings[@]} == 0)) || fail "$(printf '%s\n' "${findings[@]}")"
}
