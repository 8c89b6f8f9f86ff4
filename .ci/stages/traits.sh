# Catches Swift in the documentation of the traits that doesn't compile, also in the baseline's, and
# broken links in their API reference.
#
# Reads: manual runtime integrations integration-tests Tests/Consumer/ docs/examples/ .ci/snippets
source .ci/lib/pages.sh
source .ci/lib/baseline.sh

once build_integrations
for folder in .build-traits/{debug/*.build,checkouts/*/Sources/*/include}; do
  [[ ! -e $folder/module.modulemap ]] || c_modules+=(-I "$folder")
done
documented "$integrations" GrapevineCore GrapevineSharding Grapevine "${traits[@]/#/Grapevine}"

# SwiftPM would delete the packages that these pieces don't need, so the compiler runs without it.
.ci/snippets .build-traits/snippets traits
baseline_snippets .build-traits/baseline-snippets traits
for package in .build-traits/{,baseline-}snippets; do
  bounded swiftc -emit-sil -whole-module-optimization -o /dev/null -module-name Snippets \
    -swift-version 6 -enable-upcoming-feature ExistentialAny \
    -enable-upcoming-feature InternalImportsByDefault \
    -enable-upcoming-feature MemberImportVisibility -Werror DeprecatedDeclaration \
    -D ServiceLifecycle -I "$integrations/Modules" "${c_modules[@]}" \
    "$package"/Tests/SnippetTests/*.swift 2>"$results/compiled" ||
    fail "$package does not compile: $(grep -A 4 'error: ' "$results/compiled")"
done
