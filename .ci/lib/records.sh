# Remembers how each stage ended on the inputs that it saw, in .build/ci/records.
source .ci/lib/inputs.sh

# Prints the git tree of all files that aren't ignored, whether they are committed or not.
hash_sources() (
  export GIT_INDEX_FILE
  GIT_INDEX_FILE=$(mktemp -u)
  trap 'rm -f "$GIT_INDEX_FILE"' EXIT
  git add --all && git write-tree
)

open_records() {
  SOURCES=$(hash_sources)
  check_declared "$SOURCES"
  # What belongs to this run alone: its outcomes, and which builds it has made.
  RUN=$(mktemp -d)
  export SOURCES RUN
  trap 'rm -rf "$RUN"' EXIT
  records=.build/ci/records
  toolchain=$(swift --version 2>&1 | cksum) || true
  revision=$(git rev-parse --short HEAD)
  [[ $(git rev-parse 'HEAD^{tree}') == "$SOURCES" ]] || revision+=' with edits'
}

# Prints what the outcome of the stage $1 depends on, in the tree $2 or at the start of this run.
describe_inputs() {
  list_inputs "$1" "${2:-$SOURCES}"
  printf '%s\tthe version of Swift\n' "$toolchain"
}

# Prints the path of the record for those inputs.
record_of() { echo "$records/$1/$(describe_inputs "$@" | git hash-object --stdin)"; }

has_passed() { grep -qs '^passed' "$(record_of "$1")"; }

# Succeeds if the inputs of the stage $1 have differed at the end of any stage of this run. An edit
# that was undone counts too, because a shared build may have seen it.
has_changed() {
  local tree
  for tree in $(sort -u "$RUN/trees" | grep -vx "$SOURCES"); do
    [[ $(record_of "$1" "$tree") == "$(record_of "$1")" ]] || return 0
  done
  false
}

# Records the outcome $2 of the stage $1.
record() {
  echo "$2" >"$RUN/$1.outcome"
  hash_sources >>"$RUN/trees"
  if has_changed "$1"; then
    echo "=== $1 isn't recorded, because its inputs have changed during the run"
  else
    mkdir -p "$records/$1"
    echo "$2" >"$(record_of "$1")"
    [[ $2 != passed* ]] || { echo "$SOURCES $revision" && describe_inputs "$1"; } >"$records/$1/last-pass"
  fi
}

# Prints the outcome of the stage $1 on today's inputs. Unless that is a pass, it adds the last one.
describe_record() {
  local outcome last=$records/$1/last-pass changed tree base commit
  outcome=$(cat "$(record_of "$1")" 2>/dev/null) || true
  [[ $outcome != passed* && -e $last ]] || { echo "${outcome:-not run}" && return; }
  mapfile -t changed < <(sort <(tail -n +2 "$last") <(describe_inputs "$1") | uniq -u | cut -f 2 | sort -u)
  read -r tree base <"$last"
  # The edits may have been committed since.
  commit=$(git log -n 200 --format='%T %h' | sed -n "s/^$tree //p" | tail -n 1)
  outcome="${outcome:-outdated}; last passed at ${commit:-$base}"
  ((${#changed[@]} < 1)) || outcome+="; changed: ${changed[0]}"
  ((${#changed[@]} < 2)) || outcome+=" and $((${#changed[@]} - 1)) more"
  echo "$outcome"
}

# Prints a line for each of the stages, and fails unless all have passed.
list_records() {
  local stage outcome count=0
  for stage; do
    outcome=$(describe_record "$stage")
    printf '%-13s %s\n' "$stage" "$outcome"
    [[ $outcome != passed* ]] || count=$((count + 1))
  done
  echo "$count of $# stages have passed on their inputs at $revision"
  ((count == $#))
}

# Prints how long the builds took, and how the stages ended, in this run or before it. Fails if any
# has failed.
summarize() {
  local stage outcome build failed=()
  for build in "$RUN"/build_*.done; do
    [[ ! -e $build ]] || printf '%-28s took %4d s\n' "$(basename "$build" .done)" "$(<"$build")"
  done
  hash_sources >>"$RUN/trees"
  for stage; do
    outcome=$(cat "$RUN/$stage.outcome" 2>/dev/null) || outcome="$(describe_record "$stage"), earlier"
    ! has_changed "$stage" || outcome+='; its inputs have changed during the run'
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
