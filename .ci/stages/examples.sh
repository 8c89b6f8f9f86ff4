# Catches Swift in the documentation that a user's package can't compile, and programs of
# docs/examples that don't print what they promise.
#
# Reads: manual library integrations command docs/examples/ Tests/Consumer/ .ci/snippets
source .ci/lib/pages.sh

# Runs the program $1 of docs/examples, which must print a line for each of the patterns behind.
shows() {
  local program=$1 pattern
  shift
  timeout 60 ".build/debug/$program" | tee "$results/program"
  for pattern; do grep -q "$pattern" "$results/program" || fail "$program shows no $pattern"; done
}

needs_namespaces
once build_debug
.ci/snippets .build-consumer/package
compiled "the documentation" "${consumer[@]}" --scratch-path .build --build-tests
tested swift test --skip-build --disable-xctest "${consumer[@]}" --scratch-path .build

shows ThreeNodes '^web-2#.* is down$' '^1 of 1 acknowledged: web-1#'
shows WorkSharding '^worker-. ends its work$'
shows CacheInvalidation '^web-3 still caches ..user/2..$'
shows FileSearch '^store-2 has a.txt: hello$' '^no answer: store-3#'
shows RollingCommand '^worker-2 runs v2$' '^stopped: worker-3#.*DiskFull' '^worker-1 goes back'
timeout 120 Tests/Scenes/first-program.sh .build/debug/FirstProgram
timeout 300 Tests/Scenes/member-watcher.sh .build/debug/MemberWatcher
timeout 300 Tests/Scenes/services.sh .build/debug
timeout 300 Tests/Scenes/shared-state.sh .build/debug
in_own_network timeout 120 docs/examples/three-terminals.sh "$PWD/.build/debug/grapevine"

# Code that needs a trait must get an error that names the trait, and an async watcher a warning.
swiftc -frontend -typecheck -verify -verify-ignore-unrelated -swift-version 6 \
  -I .build/debug/Modules -I .build/debug/CGrapevineLinux.build \
  Tests/Consumer/{without-traits,async-watcher}.swift
