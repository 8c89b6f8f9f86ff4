# Catches commands in the documentation that fail.
source .ci/lib/builds.sh

needs_namespaces
once build_release
.ci/commands "$eval_program"
