# Compiles what the documentation shows, and builds the API reference.
source .ci/lib/builds.sh

consumer=(--package-path .build-consumer/package "${another_package[@]}")

# Runs `swift build` on code that may warn, and says that $1 does not compile if it fails.
compiled() {
  built "${@:2}" >/dev/null || {
    grep -A 4 'error: ' "$results/built" || tail -n 20 "$results/built"
    fail "$1 does not compile"
  }
}

# Every piece of Swift in the manual, and the programs of docs/examples. Those are copied, because
# the baseline's have the same names.
build_examples() {
  .ci/snippets .build-consumer/package
  compiled "the documentation" "${consumer[@]}" --scratch-path .build --build-tests
  tested swift test --skip-build --disable-xctest "${consumer[@]}" --scratch-path .build
  sed -n 's|^  "\([A-Za-z]*\)": ".*swift",$|.build/debug/\1|p' Tests/Consumer/Package.swift |
    xargs install -Dt "$examples"
}
examples=$PWD/.build/ci/example-programs

# The folders of the C modules that other packages bring.
c_modules=()

# Makes an archive in $results/archives of the documentation of each of the modules that follow,
# from what was compiled to the folder $1. A link that leads nowhere is an error, and so is a
# public type that is not among the topics of its module's page, where that has any. Links to other
# modules lead to those before.
documented() {
  local folder=$1 module page known=()
  shift
  rm -rf "$results/archives" "$results/symbols"
  mkdir -p "$results/archives"
  for module; do
    mkdir -p "$results/symbols/$module"
    swift symbolgraph-extract -module-name "$module" -I "$folder/Modules" \
      -I "$folder/CGrapevineLinux.build" "${c_modules[@]}" -target "$(uname -m)-unknown-linux-gnu" \
      -minimum-access-level public -skip-synthesized-members -output-dir "$results/symbols/$module"
    docc convert "Sources/$module/$module.docc" --warnings-as-errors \
      --additional-symbol-graph-dir "$results/symbols/$module" \
      --fallback-display-name "$module" --fallback-bundle-identifier "$module" \
      --enable-experimental-external-link-support "${known[@]}" \
      --output-path "$results/archives/$module.doccarchive" | sed '/^$/d'
    page=$results/archives/$module.doccarchive/data/documentation/${module,,}.json
    ! grep -q '^## Topics' "Sources/$module/$module.docc/$module.md" ||
      ! grep -q '"generated":true' "$page" || fail "the topics of $module.md are not all"
    known+=(--dependency "$results/archives/$module.doccarchive")
  done
}
