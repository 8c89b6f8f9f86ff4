# Says which files a stage reads. These are:
#
# - its script, the files of .ci/lib that it sources, and the scenes that it runs;
# - the parts and paths in its line "# Reads:";
# - every file that belongs to no part, such as Package.swift or a new module.
#
# A stage names the code that it is there to check, and not all that it links.

# Each part is an extended regular expression for the start of a path.
declare -A parts=(
  [everything]='.'
  [manual]='.*[.]md$|docs/images/'
  [examples]='docs/(examples|cart-service|hummingbird-node|kubernetes)/'
  [engine]='Sources/Grapevine(Core|HandOver|Hashing|Maps|Requests|Sharding|Simulation)/'
  [runtime]='Sources/(CGrapevineLinux|Grapevine(Foundation|Testing|Transport)?)/'
  [integrations]='Sources/Grapevine(Encryption|Etcd|GRPC|ServiceLifecycle|SwiftLog|SwiftMetrics|Tracing)/'
  [command]='Sources/(CGrapevineChild|Grapevine(Command|CommandLine|Encryption|Main))/'
  # eval also links the command, but no simulation calls it. A test of the architecture checks that.
  [eval]='eval/[^/]+/|Sources/Grapevine(CommandLine|GRPC)/'
  [thresholds]='eval/thresholds[.]json'
  [tests]='Tests/([A-Za-z]+Tests|Fuzz|Support)/'
  # That package links to two folders outside of its own.
  [integration-tests]='Tests/Integrations/|Tests/Support/TestSupport/Lab/|docs/hummingbird-node/'
  [consumers]='Tests/(Consumer|Integrations|Scenes)/'
  [model]='Tests/Model/'
  [checks]='[.]ci/|[.]github/|[.]swift-format|[.]spi[.]yml'
)

# Prints the script $1, and the scripts that it sources or runs.
list_scripts() {
  local script
  echo "$1"
  grep -oE 'Tests/Scenes/[a-z-]+[.][a-z]+' "$1" && echo Tests/Scenes/support/
  for script in $(sed -n 's/^source //p' "$1"); do list_scripts "$script"; done
}

# Prints the words of the "# Reads:" lines of the stage $1. Without any, it reads everything.
list_declared() { sed -n 's/^# Reads: //p' ".ci/stages/$1.sh" | tr ' ' '\n' | grep . || echo everything; }

# Fails if a stage names an input that the git tree $1 lacks, since a typo would drop inputs.
check_declared() {
  local word files
  files=$(git ls-tree -r --name-only "$1")
  for word in $(sed -n 's/^# Reads: //p' .ci/stages/*.sh | tr ' ' '\n' | sort -u); do
    [[ $word == releases || -v parts[$word] ]] || grep -qE "^$word" <<<"$files" || {
      echo "'$word' is neither a path nor a part of .ci/lib/inputs.sh:"
      grep '^# Reads: ' .ci/stages/*.sh | grep -F -- "$word"
      return 2
    } >&2
  done
}

# Prints the hash and the path of each input of the stage $1 in the git tree $2.
list_inputs() {
  local word known='^$' code='^$' any='^$'
  for word in "${!parts[@]}"; do [[ $word == everything ]] || known+="|${parts[$word]}"; done
  for word in $(list_declared "$1") $(list_scripts ".ci/stages/$1.sh"); do
    case $word in
      everything | manual | *.md) any+="|${parts[$word]:-$word}" ;;
      # Of the changelog, only its table.
      releases) printf '%s\tCHANGELOG.md\n' "$(git show "$2:CHANGELOG.md" | sed '/^## /,$d' | cksum)" ;;
      *) code+="|${parts[$word]:-$word}" ;;
    esac
  done
  git -c core.quotePath=false ls-tree -r "$2" |
    awk -F '\t' -v known="^($known)" -v code="^($code)" -v any="^($any)" \
      '$2 !~ known || $2 ~ any || $2 ~ code && $2 !~ /[.]md$/'
}
