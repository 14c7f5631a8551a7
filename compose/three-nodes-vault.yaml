# vault.yaml for three-nodes.yaml.
x-vault: &vault
  volumes: ["${VAULT_DIRECTORY:-./secrets/vault}:/etc/dstorage/vault:ro"]

services:
  node-1: *vault
  node-2: *vault
  node-3: *vault
