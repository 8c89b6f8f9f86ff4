# Makes certificates in $folder, for scripts that use Tests/Scenes/support/processes.sh.
# shellcheck disable=SC2154

new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

# Makes the authority $1.
authority() {
  openssl req -x509 "${new_key[@]}" -subj "/CN=$1" -keyout "$folder/$1.key" \
    -out "$folder/$1.pem" 2>/dev/null
}

# Has the authority $2 sign a certificate with the name $1, which is valid for $3 days.
certificate() {
  [[ -e $folder/$1.key ]] ||
    openssl ecparam -genkey -name prime256v1 -noout -out "$folder/$1.key"
  openssl req -new -key "$folder/$1.key" -subj "/CN=$1" |
    openssl x509 -req -CA "$folder/$2.pem" -CAkey "$folder/$2.key" -days "$3" \
      -extfile <(echo 'subjectAltName=DNS:cluster.test,IP:127.0.0.1') \
      -out "$folder/new.pem" 2>/dev/null
  mv "$folder/new.pem" "$folder/$1.pem"
}

authority ca
certificate node ca 1
