# Catches mistakes in the workflows for GitHub Actions, and stages that no nightly job runs.
#
# Reads: checks
source .ci/lib/common.sh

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
