# Catches what fails only in a package that depends on this one by its git URL: a target name that
# clashes, a file that git ignores, or a package that a trait should not bring.
#
# Reads: integrations docs/examples/first-program.swift
source .ci/lib/dependent.sh

# A package with only the trait $1 must resolve, and get the packages that follow and no other.
brings() {
  local brought
  dependent_resolves url "$1"
  brought=$(grep -vxiF "${PWD##*/}" "$results/dependencies" | sort -u | xargs)
  [[ $brought == "$(xargs -n 1 <<<"${*:2}" | sort | xargs)" ]] || fail "$1 brings $brought"
}

grpc=(
  grpc-swift-{2,nio-transport}
  swift-{algorithms,asn1,async-algorithms,atomics,certificates,collections,crypto,log,numerics}
  swift-{http-structured-headers,http-types,nio,nio-extras,nio-http2,nio-ssl}
  swift-{nio-transport-services,service-lifecycle,system}
)
brings Encryption swift-{asn1,crypto}
brings SwiftLog swift-log
brings SwiftMetrics swift-metrics
brings Tracing swift-distributed-tracing
brings ServiceLifecycle swift-{async-algorithms,collections,log,service-lifecycle}
brings Etcd "${grpc[@]}"
brings GRPC "${grpc[@]}"

needs_namespaces
make_dependent url
built "${dependent[@]}" --scratch-path .build-dependent/url --product eval
timeout 120 Tests/Scenes/first-program.sh .build-dependent/url/debug/eval
