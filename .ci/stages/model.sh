# Catches flaws in the roster's rules that need a rare order of events: Spin tries every order in
# small clusters. It also catches a model that checks too little, since each removed rule must fail.
#
# Reads: model
source .ci/lib/common.sh

needs spin spin
needs gcc gcc
cp Tests/Model/roster.pml "$results"
cd "$results"

# Prints the bit mask for a list such as 2,1.
mask() {
  local number bits=0
  for number in ${1//,/ }; do bits=$((bits | 1 << number)); done
  echo $bits
}

# Searches a configuration of the model, and writes the report to `out`. Lists of nodes or sets
# stand for the model's masks, and each set of voters begins with its first voter.
search() {
  local word name value
  defines=()
  for word; do
    name=${word%=*} value=${word#*=}
    [[ $name != S[012] ]] || defines+=("-DF${name#S}=$(mask "${value%%,*}")")
    case $name in S[012] | ADD[01] | DROPS | ENDS) value=$(mask "$value") ;; esac
    defines+=("-D$name=$value")
  done
  rm -f roster.pml.trail
  spin "${defines[@]}" -a roster.pml
  gcc -O1 -w -DSAFETY -DNOREDUCE -DMEMLIM=2000 -o pan pan.c
  # With -b, reaching the depth limit is an error.
  bounded ./pan -b -n -m1000000 -w24 >out
}

# The configuration $1 must pass a complete search, and must fail without each of the other rules.
check() {
  local rule words
  read -ra words <<<"$1"
  search "${words[@]}"
  if ! grep -q 'errors: 0$' out || grep -qE 'not completed|too small' out; then
    cat out
    [[ ! -e roster.pml.trail ]] || echo "in $results, run: spin ${defines[*]} -T -t roster.pml"
    fail "$1 has an error, or its search is incomplete"
  fi
  echo "$1: $(awk '/states, stored/ { print $1 }' out) states"
  for rule in "${@:2}"; do
    search "${words[@]}" "WITHOUT=$rule"
    grep -qE 'assertion violated.*(claim|leaseRoster)' out ||
      fail "$1 has no counterexample without $rule: $(cat out)"
    echo "  fails without $rule"
  done
}

# One set, with claims.
check 'S0=2,1 ENDS=2 SLEEPS=1' \
  FIRST_VOTER LEASE_TO_COUNT INHERIT_LISTED INHERIT_CLAIMANTS INHERIT_ASLEEP
check 'S0=2,3,4 ENDS=2,3 SLEEPS=1 ATOMIC=1'
check 'S0=2,1,3,4 ENDS=2 ATOMIC=1' FIRST_OUT

# Changes, with claims: one new set, and two concurrent ones.
check 'S0=2 S1=0,1 ADD0=1 ENDS=2 ATOMIC=1' OLD_SET NEW_SET
check 'S0=2 S1=0 S2=1 ADD0=1 ADD1=2 ENDS=2 ATOMIC=1'

# Dropping a set of three, four and five voters. Claims would make these searches too large.
drop='S1=0 ADD0=1 ADD1=1 CLAIMS=0'
check "S0=2,1,3 $drop ENDS=2,3 DROPS=0" DROP_DELAY
check "S0=2,1,3,4 $drop ENDS=2,3,4 DROPS=0 ATOMIC=1" RUNNING_VOTER RUNNING_HALF
check "S0=2,1,3,4 $drop ENDS=2,3,4 DROPS=1 ATOMIC=1"
check "S0=2,1,3,4,5 $drop ENDS=2,3 DROPS=0 ATOMIC=1" ALL_OTHERS

# Dropping emptied sets, with concurrent or successive changes.
check 'S0=2,3 S1=0 S2=1 ADD0=1 ADD1=2 ENDS=2,3 CLAIMS=0 ATOMIC=1' SUCCESSOR FULL_ROUND
check 'S0=2 S1=3 S2=4 ADD0=1,2 ADD1=1,2 ENDS=2,3,4 CLAIMS=0 ATOMIC=1'
