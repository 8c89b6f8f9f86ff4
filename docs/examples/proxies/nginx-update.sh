#!/bin/sh
# Gives nginx the servers on standard input.
# Any member can publish any value, so this accepts only addresses. It ignores an empty list.
set -e
byte='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
grep -Ex "($byte\.){3}$byte:8080" | sed 's/.*/server &;/' > /etc/nginx/web.new
test -s /etc/nginx/web.new || exit 0
mv /etc/nginx/web.new /etc/nginx/web.servers
nginx -s reload
