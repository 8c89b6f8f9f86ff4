# Catches Swift in the documentation that a user's package can't compile.
#
# Reads: manual engine runtime integrations docs/examples/ Tests/Consumer/ .ci/snippets
source .ci/lib/pages.sh

once build_debug
once build_examples

# Code that needs a trait must get an error that names the trait, and an async watcher a warning.
swiftc -frontend -typecheck -verify -verify-ignore-unrelated -swift-version 6 \
  -I .build/debug/Modules -I .build/debug/CGrapevineLinux.build \
  Tests/Consumer/{without-traits,async-watcher}.swift
