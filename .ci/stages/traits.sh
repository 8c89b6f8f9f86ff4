# Catches Swift in the documentation of the traits that doesn't compile, and broken links in their
# API reference.
#
# Reads: manual library command integrations integration-tests Tests/Consumer/ docs/examples/ .ci/snippets
source .ci/lib/pages.sh

once build_integrations
for folder in .build-traits/{debug/*.build,checkouts/*/Sources/*/include}; do
  [[ ! -e $folder/module.modulemap ]] || c_modules+=(-I "$folder")
done
documented "$integrations" GrapevineCore GrapevineSharding Grapevine "${traits[@]/#/Grapevine}"

# SwiftPM would delete the packages that these pieces don't need, so the compiler runs without it.
.ci/snippets .build-traits/snippets traits
bounded swiftc -emit-sil -whole-module-optimization -o /dev/null -module-name Snippets \
  -swift-version 6 -enable-upcoming-feature ExistentialAny \
  -enable-upcoming-feature InternalImportsByDefault \
  -enable-upcoming-feature MemberImportVisibility -Werror DeprecatedDeclaration \
  -D ServiceLifecycle -I "$integrations/Modules" "${c_modules[@]}" \
  .build-traits/snippets/Tests/SnippetTests/*.swift 2>"$results/compiled" ||
  fail "the documentation does not compile: $(grep -A 4 'error: ' "$results/compiled")"
