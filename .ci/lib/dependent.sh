# Makes packages that depend on this one.
source .ci/lib/builds.sh

dependent=(--package-path .build-dependent/package)

# Makes a package that depends on this one by `path`, or by git `url` at the current commit, with
# the traits that follow. It has the README's first program under each of the `names`: those of the
# targets here that are no libraries.
make_dependent() {
  local way=$1 folder=.build-dependent/package where products='"Grapevine"' traits='' trait name
  where="path: \"$PWD\""
  [[ $way == path ]] || where="url: \"file://$PWD\", revision: \"$(git rev-parse HEAD)\""
  for trait in "${@:2}"; do products+=", \"Grapevine$trait\"" traits+="\"$trait\", "; done
  mapfile -t names < <(
    tr -d '\n' <Package.swift | grep -oE '[tT]arget\( *name: "[^"]+' | sed 's/.*"//' |
      grep -vE '^C?Grapevine'
  )
  [[ " ${names[*]} " == *' eval '* ]] || fail 'Package.swift is not understood'
  rm -rf "$folder"
  for name in "${names[@]}"; do
    mkdir -p "$folder/Sources/$name"
    cp docs/examples/first-program.swift "$folder/Sources/$name/main.swift"
  done
  cat >"$folder/Package.swift" <<END
// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "Dependent",
  dependencies: [.package($where${traits:+, traits: [$traits]})],
  targets: "${names[*]}".split(separator: " ").map {
    .executableTarget(
      name: String(\$0),
      dependencies: [$products].map { .product(name: \$0, package: "${PWD##*/}") }
    )
  },
  swiftLanguageModes: [.v6]
)
END
}

# SwiftPM refuses two targets of one name, so a dependent package must see only our libraries.
dependent_resolves() {
  make_dependent "$@"
  swift package "${dependent[@]}" --scratch-path ".build-dependent/$1" show-dependencies \
    >"$results/dependencies" 2>&1 ||
    fail "a package that depends by $*: $(<"$results/dependencies")"
  echo "a package that depends by $* may have targets named ${names[*]}"
}
