#!/usr/bin/env bash
# Uses a cluster with the commands that join it. With KEYED=1 the cluster is encrypted.
#
#   Tests/Scenes/commands.sh GRAPEVINE
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"
program=$1 key=()
trap 'echo "failed in line $LINENO" >&2; tail "$folder"/{out,700?} >&2' ERR

# Runs a command that must exit with the status $1, and print a line for the pattern $2.
expect() {
  local status=0
  timeout 60 "$program" "$3" "${key[@]}" "${@:4}" >"$folder/out" 2>&1 || status=$?
  [[ $status == "$1" ]] && grep -aE -m 1 -- "$2" "$folder/out"
}

node() {
  "$program" node --bind "127.0.0.1:$1" --join :7000 "${key[@]}" "${@:2}" >"$folder/$1" 2>&1 &
  shows "$1" started
}

if [[ ${KEYED:-} ]]; then
  umask 077
  printf '\xef\xbb\xbf# keys\r\n%s\r\n\r\n%s # old\r\n' "$(openssl rand -hex 32)" \
    "$(openssl rand -hex 32)" >"$folder/key"
  key=(--key-file "$folder/key")
fi
touch "$folder"/700{0,1,2,3}
node 7000 --name web-1 --set role=web --on echo cat --on news "cat >>$folder/news" --on job 'exit 3'
node 7001 --name web-2 --set role=web --on echo 'echo "$GRAPEVINE_NODE"; echo two' --on job true
node 7002 --name db-1 --set role=db --control "$folder/control"
db=$!
shows 7001 'joined  *db-1'
[[ $(grep -c WARNING "$folder/7000" || true) == 0 ]]

echo '--- broadcast and ask'
expect 0 'reached 3 members' broadcast news "\$(touch $folder/ran)"
shows 7000 'handled  *news'
[[ $(<"$folder/news") == "\$(touch $folder/ran)" && ! -e $folder/ran ]]
expect 0 '^web-1: "a\\u\{1b\}"$' ask --join http://127.0.0.1:7002/ echo $'a\e'
grep -x 'web-2: two' "$folder/out"
expect 0 '"event": "answer", "timestamp": .*"member": "web-1"' ask --json --to web-1 echo hello
head -c 1000000 /dev/urandom >"$folder/random"
"$program" ask "${key[@]}" --to web-1 echo - <"$folder/random" >"$folder/answer"
cmp "$folder/random" "$folder/answer"
expect 1 'too long' ask echo - </dev/zero
expect 1 'web-1.* exited with status 3' ask job
expect 1 'answered by 0 of 1' ask --key role=db echo
expect 1 'no node could be joined' ask --join :7009 --join-timeout 500ms echo

echo '--- lead'
expect 5 '^cron [0-9]{16}$' lead cron -- sh -c 'echo $GRAPEVINE_ELECTION $GRAPEVINE_EPOCH; exit 5'
# A worker gets time to stop although its wrapper ends at once.
"$program" lead "${key[@]}" --name jobs cron -- sh -c \
  '(trap "sleep 1; echo worker done; exit" TERM; echo working; sleep 60 & wait); true' \
  >"$folder/7003" 2>&1 &
shows 7003 working
expect 1 'live member jobs.* choose another' lead --name jobs cron -- true
expect 0 '^cron +jobs ' locks
kill -TERM $!
wait $! || [[ $? == 143 ]]
grep 'worker done' "$folder/7003"
expect 127 'no program' lead cron -- no-such-program

echo '--- members, get and reach'
expect 0 '^db-1 ' members --join :7001 --state live --key role=db
[[ $(wc -l <"$folder/out") == 2 ]]
expect 0 '^web$' get :7000 web-2 role
expect 0 'by stream +yes' reach db-1
expect 1 'did you mean db-1' reach db1
kill -STOP "$db"
expect 1 'by packet +no answer' reach db-1 --timeout 1s
kill -CONT "$db"

[[ ${KEYED:-} ]] || exit 0
echo '--- wrong keys'
key=()
expect 0 '^web-1: hello' ask --control "$folder/control" echo hello
expect 0 '^web-2 ' members --control "$folder/control"
expect 1 'use grapevine with --control or --key-file' members
openssl rand -hex 32 >"$folder/other"
expect 1 'key or certificate was refused' ask --key-file "$folder/other" --join-timeout 1s echo
printf '# keys\r\n\r\nsecret\r\n' >"$folder/other"
expect 1 'key file .* line 3: .* hexadecimal' ask --key-file "$folder/other" echo
! grep secret "$folder/out" || exit 1
