# Catches a default build that fetches a package, and targets that leak to dependent packages.
#
# Reads: engine runtime integrations command eval tests docs/examples/first-program.swift
source .ci/lib/dependent.sh

swift package show-dependencies | grep 'No external dependencies found'
for fetched in .build/checkouts/* .build/repositories/* Package.resolved; do
  [[ ! -e $fetched ]] || fail "$fetched was fetched"
done
dependent_resolves path
dependent_resolves url
