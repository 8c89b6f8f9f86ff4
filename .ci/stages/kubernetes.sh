# Catches faults of the manifests in docs/kubernetes on a real cluster: two leaders, restarted pods,
# and requests that fail in a rollout.
#
#   ROUNDS=10 .ci/run kubernetes    runs so many cold starts and rollouts of each manifest
#
# The stage starts a cluster of its own, unless it is given one:
#
#   KUBECTL='kubectl --context kind-kind' LOAD_IMAGE='kind load image-archive' .ci/run kubernetes
#
# Reads: library command docs/kubernetes/ docs/examples/pod.swift Tests/Consumer/
source .ci/lib/builds.sh

cluster=Tests/Scenes/support/kubernetes.sh

# Both programs have encryption, and share the build of .ci/package.
build_pods() {
  local product
  trap 'rm -f Tests/Consumer/Package.resolved' RETURN
  for product in Pod grapevine; do
    POD=1 built -c release --package-path Tests/Consumer --product "$product" --static-swift-stdlib \
      --disable-local-rpath -debug-info-format none --scratch-path .build-package "${another_package[@]}"
  done
}

# Gives the cluster the image $1, with the program $2.
load() {
  install -s "$2" "$results/${2##*/}"
  "$cluster" archive "registry.example/$1:1" "$results/${2##*/}" >"$results/image.tar"
  ${LOAD_IMAGE:?name the command that gives the cluster an image archive} "$PWD/$results/image.tar"
}

needs_namespaces
needs python3 python3
needs openssl openssl
needs busybox busybox-static
once build_pods
in_real_time

if [[ -z ${KUBECTL:-} ]]; then
  command -v micromamba >/dev/null || fail "install micromamba, or pass a cluster in KUBECTL"
  KUBECTL="$cluster kubectl" LOAD_IMAGE="$cluster load"
  trap '"$cluster" down' EXIT
  "$cluster" down
  "$cluster" up 3
fi
load web .build-package/release/Pod
load cron .build-package/release/grapevine
: "${ROUNDS:=2}"
patience=$((600 + 300 * ROUNDS)) \
  bounded python3 -B Tests/Scenes/manifests.py "$ROUNDS" "$results" $KUBECTL
