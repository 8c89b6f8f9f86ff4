# Catches a shard with two workers or none, while processes of the example ShardWorker are replaced,
# killed and paused; and a holder that a fenced store refuses after a cut has healed.
#
# Reads: library Tests/Consumer/ docs/examples/
source .ci/lib/builds.sh

needs_lab
once build_consumers
in_real_time
timeout 600 Tests/Scenes/workers.sh "$consumers/ShardWorker"
timeout 600 python3 -B Tests/Scenes/fencing.py "$consumers/Fenced"
