#!/usr/bin/env bash
# Runs five processes of GRPCMember under mutual TLS. It kills one, replaces all, and starts others
# with bad certificates. With PROXY=1 each is behind nginx, which has a short idle timeout and is
# reloaded.
#
#   [PROXY=1] Tests/Scenes/grpc-cluster.sh PROGRAM
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"
# shellcheck source=Tests/Scenes/support/certificates.sh
source "${BASH_SOURCE[0]%/*}/support/certificates.sh"

program=$1
ports=(7000 7001 7002 7003 7004)
# What others add to a process's port to reach it.
offset=$((${PROXY:-0} * 1000))
declare -A processes

# Starts a process with the port $1 and the certificate $2, which joins the one with the port $3.
member() {
  start "$program" "$1" "$folder/$2" "127.0.0.1:$(($3 + offset))" "127.0.0.1:$(($1 + offset))"
  processes[$1]=$!
}

# Waits until the last line that begins with $1 matches the pattern $2 in all processes of `ports`.
all_end_with() {
  local port tries
  for port in "${ports[@]}"; do
    for ((tries = 0; tries < 600; tries++)); do
      last=$(grep "^$1 " "$folder/$port" | tail -n 1) && [[ $last =~ ^$1\ $2$ ]] && continue 2
      sleep 0.1
    done
    echo "the process with port $port does not end with $1 $2, but:" >&2
    cat "$folder/$port" >&2
    return 1
  done
  echo "all: $last"
}

all_are_members() { all_end_with ports "\[$(sed 's/ /, /g' <<<"${ports[*]}")\]"; }

# Waits until all follow the leader of the first process, which is not $1; sets `leader`.
all_follow_one_leader() {
  all_end_with leader "node-($(tr ' ' '|' <<<"${ports[*]/${1:-none}/gone}"))"
  leader=${last##*-}
  all_end_with leader "node-$leader"
}

# Fails if a process has reported a member down, but for the one with the port $1.
nobody_was_down() {
  ! grep -h '^down ' "$folder"/70?? | grep -v "node-${1:-none}" || exit 1
}

start_nginx() {
  local port
  {
    echo "daemon off; user root; pid $folder/nginx.pid; error_log $folder/nginx.log;"
    echo "worker_shutdown_timeout 2s; events {} http { access_log off; client_max_body_size 0;"
    echo "client_body_temp_path $folder; grpc_read_timeout 2s; client_body_timeout 2s;"
    for port in {7000..7009}; do
      cat <<END
server {
  listen 127.0.0.1:$((port + offset)) ssl http2;
  ssl_certificate $folder/node.pem;
  ssl_certificate_key $folder/node.key;
  ssl_client_certificate $folder/ca.pem;
  ssl_verify_client on;
  location / {
    grpc_pass grpcs://127.0.0.1:$port;
    grpc_ssl_certificate $folder/node.pem;
    grpc_ssl_certificate_key $folder/node.key;
  }
}
END
    done
    echo '}'
  } >"$folder/nginx.conf"
  nginx -e "$folder/nginx.log" -c "$folder/nginx.conf" &
  nginx=$!
  disown
  trap 'kill "$nginx"; kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT
}

((offset == 0)) || start_nginx

echo '--- five processes join, replicate, call each other and elect a leader'
for port in "${ports[@]}"; do member "$port" node 7000; done
all_are_members
all_follow_one_leader
shows 7000 'greeted by node-7004'
for port in "${ports[@]}"; do
  [[ $(ss -Hltunp | grep -c "pid=${processes[$port]},") == 1 ]] || exit 1
done

if ((offset > 0)); then
  echo '--- nginx is reloaded, and ends idle streams'
  for _ in {1..6}; do sleep 5 && kill -HUP "$nginx"; done
  sleep 5
  echo "nginx ended $(grep -c 'timed out' "$folder/nginx.log") idle streams"
fi
nobody_was_down

echo '--- kill -9 of the leader'
killed=$leader
kill -9 "${processes[$killed]}"
mapfile -t ports < <(printf '%s\n' "${ports[@]}" | grep -v "$killed")
all_are_members
all_follow_one_leader "$killed"
member "$killed" node "${ports[0]}"
ports=(7000 7001 7002 7003 7004)
all_are_members

echo '--- a rolling update'
for port in "${ports[@]}"; do
  next=$((7000 + (port + 1) % 5))
  nobody_was_down "$killed"
  kill -TERM "${processes[$port]}"
  wait "${processes[$port]}"
  shows "$next" "^left node-$port"
  member "$port" node "$next"
  all_are_members
done
all_follow_one_leader
nobody_was_down

echo '--- processes with bad certificates are refused, and say why'
authority other
certificate expired ca -1
certificate foreign other 1
certificate anonymous ca 1
certificate guest ca 1
member 7005 expired 7000
member 7006 foreign 7000
member 7007 anonymous 7000
if ((offset == 0)); then
  member 7008 guest 7000
  shows 7005 'could not open a stream.*CERTIFICATE_EXPIRED'
  shows 7006 'could not open a stream.*UNKNOWN_CA'
  shows 7007 'could not open a stream.*CERTIFICATE_REQUIRED'
  shows 7008 "could not open a stream.*doesn't admit the certificate of CN=guest"
else
  for port in 7005 7006 7007; do shows "$port" 'could not open a stream.*400'; done
fi
all_are_members
! grep 'ports.*7000' "$folder"/700[5-8] || exit 1

echo '--- a renewed certificate needs no restart'
certificate expired ca 1
ports+=(7005)
all_are_members
nobody_was_down

echo '--- frozen peers delay a shutdown by its timeout at most'
for port in {7001..7005}; do kill -STOP "${processes[$port]}"; done
kill -TERM "${processes[7000]}"
timeout 40 tail --pid "${processes[7000]}" -f /dev/null
wait "${processes[7000]}"
