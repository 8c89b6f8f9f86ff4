# Catches what only the long scenes show: every fault that `grapevine doctor` knows, ten calm minutes
# and a crowd; and gRPC behind nginx, and under the accidents of real deployments.
source .ci/lib/builds.sh

doctor=(python3 -B Tests/Scenes/doctor.py "$grapevine_program")

needs_lab
needs nginx nginx-light
needs openssl openssl
needs curl curl
needs /etc/ssl/certs/ca-certificates.crt ca-certificates
once build_release
once build_integrations

bounded "${doctor[@]}" crowd
# The other scenes mostly wait, and the longest is the last.
"${doctor[@]}" | grep -vx crowd | tac | bounded xargs -n 1 -P 5 "${doctor[@]}"
PROXY=1 timeout 600 Tests/Scenes/grpc-cluster.sh "$integrations/GRPCMember"
bounded python3 -B Tests/Scenes/grpc-faults.py "$integrations/GRPCNode"
