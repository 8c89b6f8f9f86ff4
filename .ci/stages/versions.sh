# Catches a line of the README that doesn't resolve to the latest release, and tags that go wrong.
#
# Reads: releases README.md .ci/tag
source .ci/lib/dependent.sh
source .ci/lib/releases.sh

clone=$RUN/versions/grapevine
read -r version commit < <(list_releases)

# A package with the README's line that has the label $1 must get the latest release.
resolves() {
  local folder=$RUN/versions/$1 line
  line=$(grep "^[.]package(url: \"URL\", $1:" README.md) || fail "the README has no line with $1:"
  mkdir -p "$folder"
  cat >"$folder/Package.swift" <<END
// swift-tools-version: 6.2
import PackageDescription

let package = Package(name: "Dependent", dependencies: [
  ${line/URL/file://$clone}
])
END
  bounded swift package --package-path "$folder" resolve
  [[ $(git -C "$folder/.build/checkouts/grapevine" rev-parse HEAD) == "$commit"* ]] ||
    fail "$line doesn't resolve to $version"
}

commit_sources >/dev/null
git clone --quiet --no-tags --branch sources "$origin" "$clone"
git -C "$clone" branch released "$commit"
resolves revision

sed -i "s/^| $version /| 99.0.0 /" "$clone/CHANGELOG.md"
exits_with 1 "$clone/.ci/tag"
git -C "$clone" restore CHANGELOG.md

git -C "$clone" update-ref "refs/tags/$version" "$commit~"
exits_with 1 "$clone/.ci/tag"
[[ $(git -C "$clone" tag) == "$version" ]] || fail "a refused run has made tags"
git -C "$clone" tag --delete "$version"

for _ in 1 2; do "$clone/.ci/tag"; done
diff <(git -C "$clone" tag | sort) <(list_releases | cut -d ' ' -f 1 | sort)
resolves from
