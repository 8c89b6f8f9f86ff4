# Catches broken links in the API reference, and public types that it doesn't list. It leaves the
# site in .build/ci/docs/site. The stage `traits` checks the parts that need a trait.
#
# Reads: engine runtime integrations Sources/.*.md
source .ci/lib/pages.sh

modules=(Grapevine{Foundation,Testing,Encryption,SwiftLog,SwiftMetrics,Tracing})
modules+=(Grapevine{ServiceLifecycle,Etcd,GRPC})
once build_debug
documented .build/debug GrapevineCore GrapevineSharding Grapevine "${modules[@]}"
rm -rf "$results/site"
docc merge "$results"/archives/*.doccarchive --output-path "$results/site" \
  --synthesized-landing-page-name Grapevine
echo "$(find "$results/site/documentation" -name index.html | wc -l) pages in $results/site"
