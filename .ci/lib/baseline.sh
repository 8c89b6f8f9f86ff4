# The oldest commit whose programs and nodes must work with today's; see CONTRIBUTING.md.
source .ci/lib/builds.sh

baseline=9b2bbed0
baseline_source=$PWD/.build-compatibility/$baseline

extract_baseline() {
  git cat-file -e "$baseline^{commit}" || fail "$baseline is missing: run git fetch --unshallow"
  mkdir -p "$baseline_source"
  git archive "$baseline" | tar -x -C "$baseline_source"
  echo "$optimized_library" >>"$baseline_source/Package.swift"
}

# Like `.ci/snippets`, but for the baseline's user pages. The package uses today's library.
baseline_snippets() {
  once extract_baseline
  "$baseline_source/.ci/snippets" "$PWD/$1" "${@:2}" >/dev/null
  rm -f "$1"/Tests/SnippetTests/{Sources_*_swift_,docs_internals_}*.swift
}
