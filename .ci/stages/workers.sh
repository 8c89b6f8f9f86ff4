# Catches a shard with two workers or none, while processes of the example ShardWorker are replaced,
# killed and paused.
source .ci/lib/builds.sh

needs_namespaces
built --package-path Tests/Consumer --scratch-path .build "${another_package[@]}" \
  --product ShardWorker
timeout 600 Tests/Consumer/workers.sh .build/debug/ShardWorker
