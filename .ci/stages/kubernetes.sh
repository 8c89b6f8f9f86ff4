# Catches faults of the manifests in docs/kubernetes on a real cluster: two leaders, restarted pods,
# and requests that fail in a rollout.
#
# The stage starts a cluster of its own, unless it is given one:
#
#   KUBECTL='kubectl --context kind-kind' LOAD_IMAGE='kind load image-archive' .ci/run kubernetes
#
# Reads: docs/kubernetes/ docs/examples/pod.swift
source .ci/lib/builds.sh

cluster=Tests/Scenes/support/kubernetes.sh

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
once build_release
in_real_time

if [[ -z ${KUBECTL:-} ]]; then
  command -v micromamba >/dev/null || fail "install micromamba, or pass a cluster in KUBECTL"
  KUBECTL="$cluster kubectl" LOAD_IMAGE="$cluster load"
  trap '"$cluster" down' EXIT
  "$cluster" down
  "$cluster" up 3
fi
load web "$optimized/Pod"
load cron "$grapevine_program"
bounded python3 -B Tests/Scenes/manifests.py 1 "$results" $KUBECTL
