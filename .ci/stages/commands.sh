# Catches commands in the documentation that fail.
#
# Reads: manual command eval thresholds tests consumers checks
source .ci/lib/builds.sh

needs_namespaces
once build_release
.ci/commands "$eval_program"
