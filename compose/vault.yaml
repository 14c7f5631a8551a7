# Mounts VAULT_DIRECTORY, with the files that the KMS_VAULT_..._FILE variables name, readable by user
# 10001. The gateways see a token that an agent replaces there.
x-vault: &vault
  volumes: ["${VAULT_DIRECTORY:-./secrets/vault}:/etc/dstorage/vault:ro"]

services:
  gateway-1: *vault
  gateway-2: *vault
  gateway-3: *vault
