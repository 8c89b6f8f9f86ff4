# Makes packages that depend on this one.
source .ci/lib/builds.sh

dependent=(--package-path .build-dependent/package)
origin=$PWD/.build-dependent/origin/${PWD##*/}

# Commits the sources as they are now to a repository at `origin`, and prints that commit.
commit_sources() {
  [[ -e $origin ]] || git clone --quiet --bare --shared . "$origin"
  local commit date='2000-01-01T00:00:00Z'
  commit=$(GIT_AUTHOR_DATE=$date GIT_COMMITTER_DATE=$date \
    git -C "$origin" -c user.name=CI -c user.email=ci@example.org commit-tree -m Sources "$SOURCES")
  git -C "$origin" branch --force sources "$commit"
  echo "$commit"
}

# Makes a package that depends on this one by `path`, or by git `url` to its current sources, with
# the traits that follow. It has the README's first program under each of the `names`: those of the
# command, and of the targets here that are no libraries.
make_dependent() {
  local way=$1 folder=.build-dependent/package where products='"Grapevine"' enabled='' trait name
  where="path: \"$PWD\""
  [[ $way == path ]] || where="url: \"file://$origin\", revision: \"$(commit_sources)\""
  for trait in "${@:2}"; do products+=", \"Grapevine$trait\"" enabled+="\"$trait\", "; done
  mapfile -t names < <(
    tr -d '\n' <Package.swift | grep -oE '[tT]arget\( *name: "[^"]+' | sed 's/.*"//' |
      grep -vE '^C?Grapevine'
  )
  names+=(grapevine)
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
  dependencies: [.package($where${enabled:+, traits: [$enabled]})],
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
    --format flatlist >"$results/dependencies" 2>"$results/resolved" ||
    fail "a package that depends by $*: $(<"$results/resolved")"
  echo "a package that depends by $* may have targets named ${names[*]}"
}
