#!/bin/sh
# Installs the injector, with a certificate that is made for it.
set -eu
here=$(dirname "$0") tls=$(mktemp -d)
trap 'rm -r "$tls"' EXIT
openssl req -x509 -nodes -days 365 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout "$tls/key" -out "$tls/crt" \
  -subj /CN=injector -addext subjectAltName=DNS:injector.mesh-system.svc
kubectl create namespace mesh-system
kubectl -n mesh-system create secret tls injector --cert "$tls/crt" --key "$tls/key"
kubectl -n mesh-system create configmap injector --from-file "$here/injector.py,$here/envoy.yaml,$here/redirect.nft"
sed "s|CERTIFICATE|$(openssl base64 -A -in "$tls/crt")|" "$here/injector.yaml" | kubectl apply -f -
kubectl -n mesh-system rollout status deployment/injector
