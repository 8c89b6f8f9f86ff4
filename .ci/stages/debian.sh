# Catches faults of the .deb and the tarball, in a minimal Debian without Swift, under real systemd.
# It needs root.
#
# Reads: command .ci/package .ci/packaging/ CHANGELOG.md docs/operations/install.md
source .ci/lib/builds.sh

system=.build-package/bookworm

build_packages() {
  rm -rf "$results/1" "$results/2"
  for revision in 1 2; do
    REVISION=$revision patience=3600 bounded .ci/package "$results/$revision" 2>"$results/built" ||
      fail "$(tail "$results/built")"
  done
  [[ ! -d $system ]] || return 0
  rm -rf "$system.new"
  bounded unshare --mount debootstrap --variant=minbase --include=systemd-sysv,openssl bookworm \
    "$system.new" >"$results/bootstrapped" || fail "$(tail "$results/bootstrapped")"
  mv "$system.new" "$system"
}

needs_lab
needs pgrep procps
needs dpkg-shlibdeps dpkg-dev
needs debootstrap debootstrap
needs systemd-nspawn systemd-container
needs lintian lintian
once build_release
once build_packages
in_real_time
! readelf --version-info "$grapevine_program" |
  grep -E 'GLIBC_2\.(3[5-9]|[4-9][0-9])|GLIBCXX_3\.4\.[3-9][0-9]' ||
  fail "the program needs newer libraries than those of RHEL 9"
lintian --allow-root --fail-on error "$results"/1/*.deb
bounded python3 -B Tests/Scenes/package.py "$system" "$results"
