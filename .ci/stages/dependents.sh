# Catches what fails only in a package that depends on this one by its git URL, or with traits: a
# target name that clashes, an unsafe flag, or a file that is not committed.
source .ci/lib/dependent.sh

traits=(Encryption SwiftLog SwiftMetrics ServiceLifecycle Etcd GRPC)

needs_namespaces
needs /usr/include/zlib.h zlib1g-dev
for way in path url; do
  for trait in "${traits[@]}"; do dependent_resolves "$way" "$trait"; done
done

# The stage of each trait builds it alone, by path.
make_dependent url
built "${dependent[@]}" --scratch-path .build-dependent/url --product eval
timeout 120 Tests/Consumer/first-program.sh .build-dependent/url/debug/eval
make_dependent url "${traits[@]}"
built "${dependent[@]}" --scratch-path .build-etcd "${lean[@]}" --product eval
timeout 120 Tests/Consumer/first-program.sh .build-etcd/debug/eval
