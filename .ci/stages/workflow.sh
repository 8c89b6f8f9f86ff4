# Catches mistakes in the workflow for GitHub Actions.
source .ci/lib/common.sh

PATH=$PATH:$PWD/.build-tools/bin
if ! command -v actionlint >/dev/null; then
  command -v micromamba >/dev/null || fail "actionlint is missing: install it, or micromamba"
  bounded micromamba create --quiet --yes --prefix "$PWD/.build-tools" -c conda-forge actionlint
fi
actionlint -verbose .github/workflows/*.yml
