# Catches code that is not formatted, and mistakes in scripts.
#
# Reads: engine runtime integrations command eval tests consumers examples checks
source .ci/lib/common.sh

swift format lint --strict --recursive --parallel Sources Tests eval Package.swift \
  docs/examples docs/hummingbird-node/{Package.swift,Sources} \
  docs/cart-service/{Package.swift,Sources,Tests}
needs shellcheck shellcheck
shellcheck --shell=bash --severity=warning --external-sources \
  .ci/{run,commands,snippets,package,platforms,tag} .ci/stages/*.sh Tests/Scenes/{,support/}*.sh \
  docs/examples/{,proxies/}*.sh
# These share their variables with the scripts that read them.
shellcheck --shell=bash --severity=warning --external-sources --exclude=SC2034,SC2154 .ci/lib/*.sh
needs pyflakes3 pyflakes3
pyflakes3 Tests/Scenes
