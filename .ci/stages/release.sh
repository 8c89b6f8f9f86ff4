# Catches errors and warnings in the optimized build, programs that need Swift's libraries or
# Foundation at run time, and a command grapevine that fails when it is installed alone.
#
# Reads: runtime command eval
source .ci/lib/builds.sh

# A copy of grapevine, alone in its folder, runs a node and asks it.
asks_a_node() (
  local program=$results/bin/grapevine page waiting
  install -D "$grapevine_program" "$program"
  : >"$results/node"
  "$program" node --bind 127.0.0.1:0 --name web-1 --set role=web </dev/null >"$results/node" &
  trap 'kill $!' EXIT
  for ((waiting = 0; waiting < 300; waiting++)); do
    page=$(grep -ao 'http://.*' "$results/node") && break
    sleep 0.1
  done
  "$program" members "$page" | grep '^web-1 .* live .*role=web$'
  "$program" status "$page" --json | grep '"name": "web-1"'
  [[ $("$program" get "$page" web-1 role) == web ]] || fail "grapevine gets another value"
  # It ends, with status 0, when its reader does.
  timeout 30 "$program" watch "$page" | grep -m 1 watching
  exits_with 1 "$program" get "$page" web-2
  exits_with 2 "$program" node --preset moon
  grep -q '^grapevine: --preset' "$results/refused" || fail "grapevine doesn't name itself"
)

needs readelf binutils
once build_release
for program in "$eval_program" "$grapevine_program"; do
  readelf --dynamic "$program" | grep NEEDED >"$results/needed"
  ! grep -i -e swift -e foundation "$results/needed" || fail "$program is not static"
done
readelf --syms --wide "$grapevine_program" >"$results/symbols.txt"
grep -q GrapevineCommand "$results/symbols.txt"
! grep -m 1 -e EvalScenarios -e GrapevineSimulation "$results/symbols.txt" ||
  fail "grapevine links a part of eval"

"$eval_program" | grep '^a crash'
"$eval_program" --help | grep propagate
exits_with 2 "$eval_program" propagate --nodes none
exits_with 2 "$eval_program" propogate
asks_a_node
