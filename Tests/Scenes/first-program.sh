#!/usr/bin/env bash
# Runs PROGRAM, the first one of the README, as two processes in a network of their own: each must
# print the other's greeting, and the first that the second crashed.
#
#   Tests/Scenes/first-program.sh PROGRAM
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"

start "$1" 7000
start "$1" 7001
shows 7001 'hello from 127.0.0.1:7000'
shows 7000 'hello from 127.0.0.1:7001'
kill -9 $!
shows 7000 'member is down'
