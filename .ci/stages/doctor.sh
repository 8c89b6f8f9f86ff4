# Catches a fault on a real host that `grapevine doctor` misses, blames on another host or keeps
# after its cure; and problems in a healthy cluster.
#
# Reads: library command .ci/package
source .ci/lib/builds.sh

scene=(python3 -B Tests/Scenes/doctor.py "$results/grapevine")

build_encrypted() {
  patience=3600 bounded .ci/package "$results" >"$results/built" 2>&1 || fail "$(tail "$results/built")"
  install .build-package/release/grapevine "$results"
}

needs_lab
needs dpkg-shlibdeps dpkg-dev
once build_encrypted
in_real_time
bounded "${scene[@]}" crowd
# The other scenes mostly wait, and the longest is the last.
"${scene[@]}" | grep -vx crowd | tac | bounded xargs -n 1 -P 5 "${scene[@]}"
