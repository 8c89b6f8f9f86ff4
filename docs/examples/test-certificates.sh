#!/bin/sh
# Creates ca.pem, node.pem and node.key in the current folder, for a test of gossip over gRPC.
set -e
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.pem
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=orders -keyout node.key -out node.pem \
  -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
  -addext subjectAltName=DNS:orders.internal -addext extendedKeyUsage=serverAuth,clientAuth
