# Catches faults of the status page's script, in Chromium and with real nodes. It leaves pictures of
# the page in .build/ci/browser/pictures, also those that the documentation shows.
#
# Reads: Sources/Grapevine/Diagnostics/StatusPage/ Tests/Consumer/Releases/ringWorker.swift
source .ci/lib/builds.sh

needs_namespaces
needs python3 python3
needs chromium chromium
once build_release
in_real_time
in_own_network timeout 900 python3 -B Tests/Scenes/page.py "$optimized" "$results/pictures"
