#!/usr/bin/env bash
# Runs the examples ServiceRegistry, LeaderElection and Presence of FOLDER as processes, and stops
# and kills some of them.
#
#   Tests/Scenes/services.sh FOLDER
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"

# Kills all processes, which frees their ports.
end_all() {
  jobs -p | xargs kill -9 2>/dev/null || true
  wait 2>/dev/null
}

printf '#!/bin/bash\nexec unshare -p --kill-child --mount-proc %q "$@"\n' "$1/ServiceRegistry" \
  >"$folder/container"
chmod +x "$folder/container"

echo '--- SIGTERM takes a server out of the view, while it drains'
start "$1/ServiceRegistry" 7000
start "$1/ServiceRegistry" 7001 one
start "$1/ServiceRegistry" 7002 two
shows 7000 '."one", "two".$' 1
shows 7002 '."one", "two".$' 1
kill -TERM $!
shows 7000 'at ."one".$' 1
kill -0 $!
# A second SIGTERM changes nothing, and the process ends with status 0.
kill -TERM $!
wait $!

echo '--- a second SIGINT ends a server at once'
# Without job control, a script's background processes would ignore SIGINT.
set -m
start "$1/ServiceRegistry" 7002 three
set +m
shows 7002 '."one", "three".$' 1
kill -INT $!
shows 7000 'at ."one".$' 1
kill -INT $!
status=0
wait $! || status=$?
((status == 130))

echo '--- also as the first process of a container'
set -m
start "$folder/container" 7002 four
set +m
shows 7002 '."four", "one".$' 1
first=$(grep -ls "^PPid:.$!$" /proc/[0-9]*/status | cut -d / -f 3 || true)
kill -INT "$first"
shows 7002 'at ."one".$' 1
kill -INT "$first"
status=0
wait $! || status=$?
((status == 130))
end_all

echo '--- kill -9 of the leader gives a new one, with a higher epoch'
start "$1/LeaderElection" 7000
leader=$!
before=$(shows 7000 'with epoch')
start "$1/LeaderElection" 7001
shows 7001 '^node-7000 leads$'
kill -9 "$leader"
shows 7001 '^node-7001 leads$'
after=$(shows 7001 'with epoch')
((${after##* } > ${before##* }))

echo '--- SIGTERM hands the lead over'
leader=$!
start "$1/LeaderElection" 7002
shows 7002 '^node-7001 leads$'
kill -TERM "$leader"
wait "$leader"
shows 7002 'with epoch'
end_all

echo "--- a crashed member's users go offline, unless they are on another"
start "$1/Presence" 7000 alice
start "$1/Presence" 7001 alice bob
shows 7000 '^bob is available on server-7001$'
kill -9 $!
shows 7000 '^bob is offline$'
! grep 'alice is offline' "$folder/7000" || exit 1
