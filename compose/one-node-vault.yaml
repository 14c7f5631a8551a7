# vault.yaml for one-node.yaml.
x-vault: &vault
  volumes: ["${VAULT_DIRECTORY:-./secrets/vault}:/etc/dstorage/vault:ro"]

services:
  node-1: *vault
