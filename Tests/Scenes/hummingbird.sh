#!/usr/bin/env bash
# Runs three processes of the example in docs/hummingbird-node, and stops and kills some of them.
#
#   Tests/Scenes/hummingbird.sh PROGRAM
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"
# shellcheck source=Tests/Scenes/support/certificates.sh
source "${BASH_SOURCE[0]%/*}/support/certificates.sh"

anonymous=(curl --silent --fail --noproxy '*' --cacert "$folder/ca.pem")
get() { "${anonymous[@]}" --cert "$folder/node.pem" --key "$folder/node.key" "https://127.0.0.1:$1"; }

start "$1" 8443 "$folder"
start "$1" 8444 "$folder"
second=$!
start "$1" 8445 "$folder"
for port in 8443 8444 8445; do shows "$port" 'ports .8443, 8444, 8445.$'; done

echo "--- the application's routes and the status page, for clients with a certificate"
[[ $(get 8443/servers) == '[8443,8444,8445]' ]]
[[ $(get 8443/cluster/) == *'<script src="page.js"'* ]]
[[ $(get '8443/cluster/members?name=web-8445') == *'"port"'* ]]
! "${anonymous[@]}" https://127.0.0.1:8443/cluster/members || exit 1

echo '--- SIGTERM and kill -9'
sleep 10
! grep 'member is down' "$folder"/844? || exit 1
kill -TERM $!
wait $!
shows 8443 'ports .8443, 8444.$' 3
kill -9 "$second"
shows 8443 'member is down.*web-8444'
[[ $(get 8443/cluster/members/web-8445) == *'"left"'* ]]
