# Runs .ci/run on each push and pull request. The scheduled workflow calls it with other commands.
name: test

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      command: {type: string, required: true}

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}-${{ inputs.command }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.command && 360 || 90 }}
    # The binary must run on the image's Debian 12. The tests create mounts, network namespaces and
    # containers, and signal the containers' processes, so the job has a Docker engine of its own.
    container:
      image: swift:6.3-bookworm
      options: --privileged --init --cgroupns host --shm-size 8g
      volumes: [/var/lib/docker, /tmp, "/usr/local/lib/android:/unused"]
    env:
      DOCKER_HOST: unix:///run/test-docker.sock
      XDG_CACHE_HOME: /var/cache/test
    steps:
      - name: Free disk space, and start a Docker engine
        run: |
          rm -rf /unused/*
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends apparmor curl docker-compose docker.io zstd
          setsid dockerd --host "$DOCKER_HOST" >/var/log/dockerd.log 2>&1 </dev/null &
          timeout 60 bash -c 'until docker info >/dev/null 2>&1; do sleep 1; done'
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          # Earlier releases are built from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # The scripts check each entry's inputs themselves.
      - if: ${{ !inputs.command }}
        uses: actions/cache@v4
        with:
          path: /var/cache/test/dstorage
          key: builds-${{ github.run_id }}
          restore-keys: builds-
      - name: Test
        env:
          COMMAND: ${{ inputs.command || '.ci/run' }}
        run: bash -ec "$COMMAND"
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: test-logs-${{ job.container.id }}
          path: .build/test-logs
          include-hidden-files: true
