# Catches a shard with two workers or none, while processes of the example ShardWorker are replaced,
# killed and paused; and a holder that a fenced store refuses after a cut has healed.
source .ci/lib/builds.sh

needs_namespaces
built --package-path Tests/Consumer --scratch-path .build "${another_package[@]}" \
  --product ShardWorker
timeout 600 Tests/Consumer/workers.sh .build/debug/ShardWorker
built --package-path Tests/Consumer/Releases --scratch-path .build "${another_package[@]}" \
  --product Fenced
timeout 600 Tests/Consumer/fencing.sh .build/debug/Fenced
