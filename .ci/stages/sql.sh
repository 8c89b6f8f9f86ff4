# Catches SQL for fencing in the manual that lets a stale writer through on PostgreSQL, or that
# differs from the cart service's. It needs root.
#
# Reads: docs/guides/locks.md docs/cart-service/Sources/Storage.swift
source .ci/lib/common.sh

needs_lab
needs "$(printf '%s\n' /usr/lib/postgresql/*/bin/initdb | tail -n 1)" postgresql
in_real_time
timeout 120 python3 -B Tests/Scenes/fencing-sql.py
