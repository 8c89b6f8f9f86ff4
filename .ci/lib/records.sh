# Remembers how each stage ended on the sources that it saw, in .build/ci/records.

# Prints the git tree of all files that aren't ignored, whether they are committed or not.
hash_sources() (
  export GIT_INDEX_FILE
  GIT_INDEX_FILE=$(mktemp -u)
  trap 'rm -f "$GIT_INDEX_FILE"' EXIT
  git add --all && git write-tree
)

open_records() {
  SOURCES=$(hash_sources)
  # What belongs to this run alone: its outcomes, and which builds it has made.
  RUN=$(mktemp -d)
  export SOURCES RUN
  trap 'rm -rf "$RUN"' EXIT
  records=.build/ci/records/$SOURCES
}

has_passed() { grep -qs '^passed' "$records/$1"; }

# Records the outcome $2 of the stage $1. A pass counts for later runs only at the usual sizes.
record() {
  echo "$2" >"$RUN/$1.outcome"
  if [[ $(hash_sources) != "$SOURCES" ]]; then
    echo "=== $1 isn't recorded, because the sources have changed during the run"
  elif [[ $2 != passed* || -z ${SEEDS:-}${RUNS:-}${DURATION:-}${UPDATES:-}${TRANSPORTS:-} ]]; then
    mkdir -p "$records"
    echo "$2" >"$records/$1"
  else
    echo "=== $1 isn't recorded, because SEEDS, RUNS, DURATION, UPDATES or TRANSPORTS is set"
  fi
}

# Prints a line for each of the stages, and fails unless all have passed.
list_records() {
  local stage count=0
  for stage; do
    printf '%-13s %s\n' "$stage" "$(cat "$records/$stage" 2>/dev/null || echo 'not run')"
    ! has_passed "$stage" || count=$((count + 1))
  done
  echo "$count of $# stages have passed on these sources (git tree ${SOURCES:0:12})"
  ((count == $#))
}

# Prints how the stages ended, in this run or before it, and fails if any has failed.
summarize() {
  local stage outcome failed=()
  for stage; do
    outcome=$(cat "$RUN/$stage.outcome" 2>/dev/null) ||
      outcome="$(cat "$records/$stage" 2>/dev/null || echo 'not run'), earlier"
    printf '%-13s %s\n' "$stage" "$outcome"
    [[ $outcome == passed* ]] || failed+=("$stage")
  done
  ((${#failed[@]} == 0)) || {
    echo "FAILED in $SECONDS s"
    printf 'see .build/ci/%s/log\n' "${failed[@]}"
    echo "to repeat what failed: .ci/run ${failed[*]}"
    return 1
  }
  echo "passed in $SECONDS s"
}
