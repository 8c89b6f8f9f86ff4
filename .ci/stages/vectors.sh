# Catches test vectors of placements that differ from what a second implementation, in C, computes.
#
# Reads: Tests/GrapevineShardingTests/Vectors/
source .ci/lib/common.sh

folder=Tests/GrapevineShardingTests/Vectors
compiler=$(dirname "$(readlink -f "$(command -v swift)")")/clang
"$compiler" -std=c11 -O1 -Wall -Wextra -Werror -fsanitize=undefined -fno-sanitize-recover=all \
  "$folder/generate.c" -o "$results/generate"
bounded "$results/generate" >"$results/vectors.txt"
cmp "$results/vectors.txt" "$folder/vectors.txt"
echo "$(grep -c '^place' "$results/vectors.txt") places are the committed ones"
