# HTTPS on the gateways' own ports. TLS_DIRECTORY holds cert.pem, key.pem and ca.pem, readable by user
# 10001; compose/init creates the default one. The whole directory is mounted, so that the gateways see
# files that were replaced, and reload them.
x-https: &https
  environment:
    TLS_CERT_FILE: ${TLS_CERT_FILE:-/etc/dstorage/tls/cert.pem}
    TLS_KEY_FILE: ${TLS_KEY_FILE:-/etc/dstorage/tls/key.pem}
    TLS_CA_FILE: ${TLS_CA_FILE-/etc/dstorage/tls/ca.pem}
  volumes: ["${TLS_DIRECTORY:-./secrets/tls}:/etc/dstorage/tls:ro"]
  # Tells compose/up where clients find the CA.
  labels: ["dstorage.tls-directory=${TLS_DIRECTORY:-./secrets/tls}"]

services:
  gateway-1: *https
  gateway-2: *https
  gateway-3: *https
