# Catches mistakes in the workflows for GitHub Actions, stages that no nightly job runs, and a stage
# whose record outlives a change to its inputs, or is outdated by other changes.
#
# Reads: checks
source .ci/lib/common.sh
source .ci/lib/records.sh

diff <(basename -s .sh .ci/stages/* | sort) \
  <(sed -n 's/^ *stages: //p' .github/workflows/nightly.yml | xargs -n 1 | sort) ||
  fail "the jobs of nightly.yml must run each stage once"
oldest=$(sed -n '1s/.*swift-tools-version: *//p' Package.swift)
grep -qF "image: swift:$oldest-" .github/workflows/ci.yml || fail "no job tests Swift $oldest"

PATH=$PATH:$PWD/.build-tools/bin
if ! command -v actionlint >/dev/null; then
  command -v micromamba >/dev/null || fail "actionlint is missing: install it, or micromamba"
  bounded micromamba create --quiet --yes --prefix "$PWD/.build-tools" -c conda-forge actionlint
fi
actionlint -verbose .github/workflows/*.yml

# The rest works on a copy of the sources, where each stage counts as passed.
copy=$RUN/records
git init --quiet "$copy"
git archive "$SOURCES" | tar -x -C "$copy"
cd "$copy"
git add --all
git -c user.name=CI -c user.email=ci@example.org commit --quiet --no-gpg-sign --message Sources
open_records
stages=$({ .ci/run status || true; } | sed '$d' | cut -d ' ' -f 1 | xargs)
for stage in $stages; do record "$stage" passed; done
.ci/run status | tail -n 1

# After a change to the file $1, the stages $2 must be due, and the stages $3 must not.
outdates() {
  local stage due
  mkdir -p "$(dirname "$1")"
  echo >>"$1"
  ! .ci/run status >"$RUN/status" || fail "no stage reads $1"
  due=$(sed -n "s| *outdated; last passed at $revision; changed: $1\$||p" "$RUN/status" | xargs)
  echo "$1: $due"
  for stage in $2; do [[ " $due " == *" $stage "* ]] || fail "$stage must be due"; done
  for stage in $3; do grep -q "^$stage *passed" "$RUN/status" || fail "$stage must not be due"; done
  git restore . && git clean --quiet -df
}

simulations='seeds engine mutations'
integrations='kubernetes debian browser etcd grpc bridges'
outdates docs/guides/locks.md 'test snippets commands traits' "$simulations build slow shell"
outdates CHANGELOG.md 'test debian' "$simulations compatibility"
outdates Sources/GrapevineMain/main.c 'build test shell leaders debian' "$simulations"
outdates Sources/GrapevineCore/Engine/Engine.swift "$simulations build leaders" "$integrations sanitizers"
outdates Sources/Grapevine/Node.swift 'build slow sanitizers shell' "$simulations $integrations"
outdates Tests/Scenes/support/lab.py 'leaders doctor' "$simulations"
outdates Sources/NewModule/File.swift "$stages" ''

sed -i 's/^# Reads: engine/# Reads: enigne/' .ci/stages/seeds.sh
results=$RUN exits_with 2 .ci/run status
git restore .

# A change during a run voids only the records of the stages that read the file, even if it is undone.
echo >>README.md
record seeds FAILED
git restore .
record versions FAILED >/dev/null
! has_passed seeds && has_passed versions || fail "the wrong stage was recorded"
