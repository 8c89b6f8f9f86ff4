# Catches errors and warnings in everything that needs no trait, tests included.
source .ci/lib/builds.sh

build_debug
