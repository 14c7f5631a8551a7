# https.yaml for one-node.yaml.
x-https: &https
  environment:
    TLS_CERT_FILE: ${TLS_CERT_FILE:-/etc/dstorage/tls/cert.pem}
    TLS_KEY_FILE: ${TLS_KEY_FILE:-/etc/dstorage/tls/key.pem}
    TLS_CA_FILE: ${TLS_CA_FILE-/etc/dstorage/tls/ca.pem}
  volumes: ["${TLS_DIRECTORY:-./secrets/tls}:/etc/dstorage/tls:ro"]
  # Tells compose/up where clients find the CA.
  labels: ["dstorage.tls-directory=${TLS_DIRECTORY:-./secrets/tls}"]

services:
  node-1: *https
