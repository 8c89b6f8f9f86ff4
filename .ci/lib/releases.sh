# Reads the table of releases in CHANGELOG.md.

# Prints the version and the commit of each release, the latest first.
list_releases() {
  sed '/^## /q' CHANGELOG.md | grep '^|' | tail -n +3 | tr -d '` ' | cut -d '|' -f 2,3 | tr '|' ' '
}
