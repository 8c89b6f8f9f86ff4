# Compares public declarations as `swift package diagnose-api-breaking-changes` does, but on builds
# that exist, and without what is `package`. .ci/breakages lists what may differ.
source .ci/lib/common.sh

# Every public declaration of the build in the folder $1 must be in today's debug build.
same_interface() {
  local module failures=0
  for module in GrapevineCore GrapevineSharding Grapevine GrapevineTesting; do
    declared "$1" "$module" "$results/$module.old.json"
    declared .build/debug "$module" "$results/$module.json"
    compared "$results/$module.old.json" "$results/$module.json" || failures=1
  done
  ((failures == 0)) || fail "older programs may not compile"
  echo "no public declaration is missing or changed"
  # The check must be able to fail: if Node.leave had another name there, it is missing here.
  sed 's/"leave\([("]\)/"depart\1/; s/5leave8handOver/6depart8handOver/' \
    "$results/Grapevine.old.json" >"$results/renamed.json"
  ! compared "$results/renamed.json" "$results/Grapevine.json" >"$results/refused" &&
    grep -q 'Func Node.depart(handOver:) has been removed' "$results/refused" ||
    fail "nobody notices that a method was removed"
}

# Writes the public declarations of the module $2, which was compiled to the folder $1, to the file
# $3. The toolchain's reader takes what is `package` for public too, and marks it as internal.
declared() {
  swift-api-digester -dump-sdk -module "$2" -o "$3.all" -I "$1/Modules" -swift-version 6 \
    -Xcc "-fmodule-map-file=$1/CGrapevineLinux.build/module.modulemap" -swift-only \
    -target "$(uname -m)-unknown-linux-gnu" -module-cache-path "$1/ModuleCache" \
    -avoid-location -avoid-tool-args
  awk '
    /[{]$/ { start[++depth] = count; isInternal[depth] = 0 }
    { line[++count] = $0 }
    /"isInternal": true/ { isInternal[depth] = 1 }
    /^ *[}],?$/ { if (isInternal[depth]) count = start[depth]; depth-- }
    END { for (i = 1; i <= count; i++) print line[i] }' "$3.all" >"$3"
}

# Fails, and prints what, if a declaration in the file $1 is missing or another in the file $2.
compared() {
  swift-api-digester -diagnose-sdk -input-paths "$1" -input-paths "$2" \
    >"$results/differences" 2>&1 || return
  ! grep -vE '^(/[*].*)?$' "$results/differences" | grep -vxFf .ci/breakages
}
