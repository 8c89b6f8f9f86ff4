# Catches a sharded service that stops answering when a zone of real processes is cut off.
#
# Reads: library command Tests/Consumer/Releases/
source .ci/lib/builds.sh

needs_lab
once build_release
once build_optimized Zoned
in_real_time

bounded python3 -B Tests/Scenes/zones.py .build-static/release/Zoned "$grapevine_program"
