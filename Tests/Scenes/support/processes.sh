# For scripts that run example programs as processes, in a network of their own. The script's
# arguments are paths, and are then absolute.

if [[ $1 != --inside ]]; then
  users=()
  (($(id -u) == 0)) || users=(--user --map-root-user)
  # Not in a space of process numbers of their own: libdispatch looks for its threads in /proc, and
  # traps where they have other numbers.
  exec unshare "${users[@]}" --net "$0" --inside "$(realpath "$1")"
fi
shift
folder=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT
ip link set lo up

# Starts the program $1 with the port $2 and further arguments, and waits until it listens there.
# Its output goes to a file named after the port, line by line.
start() {
  : >"$folder/$2"
  stdbuf -oL "$@" >"$folder/$2" 2>&1 &
  until [[ -n $(ss -Hltn "sport = :$2") ]]; do
    kill -0 $! || { cat "$folder/$2" >&2 && return 1; }
    sleep 0.1
  done
}

# Waits until the process with the port $1 has printed a line for the pattern $2. With $3, only that
# many of its last lines count.
shows() {
  local tries
  for ((tries = 0; tries < 600; tries++)); do
    grep -m 1 "$2" <<<"$(tail -n "${3:-+1}" "$folder/$1")" && return
    sleep 0.1
  done
  echo "the process with port $1 does not print $2, but:" >&2
  cat "$folder/$1" >&2
  return 1
}
