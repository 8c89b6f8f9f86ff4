#!/bin/sh
# Replaces haproxy.cfg with haproxy.head and the servers on standard input.
# Any member can publish any value, so this accepts only addresses. It ignores an empty list.
set -e
cd /etc/haproxy
byte='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
grep -Ex "($byte\.){3}$byte:8080" | sort -u | sed 's/.*/  server & & check/' | cat haproxy.head - > haproxy.new
grep -q '^  server' haproxy.new || exit 0
haproxy -c -q -f haproxy.new
mv haproxy.new haproxy.cfg
# This reloads an HAProxy that runs with -W, as it does under systemd.
kill -USR2 "$(cat /run/haproxy.pid)"
