# One job of the workflows `test` and `scheduled`: a command in a container with Swift and Docker.
name: job

on:
  workflow_call:
    inputs:
      command: {type: string, required: true}
      minutes: {type: number, default: 345}
      build:
        description: "`publish` hands the checkout and its build to later jobs, and `reuse` starts from them"
        type: string
        default: own
      cache:
        description: "the entries of the scripts' cache to keep between runs: `dependencies` or `release`"
        type: string
        default: ""

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  run:
    runs-on: ubuntu-24.04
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
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - if: inputs.build != 'reuse'
        uses: actions/checkout@v5
        with:
          # Earlier releases are built from the history.
          fetch-depth: 0
          persist-credentials: false
      # The scripts check each entry's inputs themselves.
      - if: inputs.cache != ''
        uses: actions/cache/restore@v4
        with:
          path: /var/cache/test/dstorage/${{ inputs.cache }}*
          key: ${{ inputs.cache }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ${{ inputs.cache }}-
      - if: inputs.build == 'reuse'
        uses: actions/download-artifact@v7
        with:
          name: build
          path: /tmp/build
      - if: inputs.build == 'reuse'
        name: Unpack the build
        run: tar --extract --zstd --absolute-names --file /tmp/build/build.tar.zst && rm -r /tmp/build

      # The limit is on this step, so that the cache and the logs are saved after a timeout too.
      - name: Run
        timeout-minutes: ${{ inputs.minutes }}
        env:
          COMMAND: ${{ inputs.command }}
        run: bash -ec "$COMMAND"

      - if: ${{ !cancelled() && inputs.cache != '' }}
        uses: actions/cache/save@v4
        with:
          path: /var/cache/test/dstorage/${{ inputs.cache }}*
          key: ${{ inputs.cache }}-${{ github.run_id }}-${{ github.run_attempt }}
      # SwiftPM compiles nothing again if the sources keep their paths and their exact modification times.
      - if: inputs.build == 'publish'
        name: Pack the build
        run: |
          mkdir /tmp/build
          tar --create --zstd --absolute-names --format posix --file /tmp/build/build.tar.zst "$PWD"
      - if: inputs.build == 'publish'
        uses: actions/upload-artifact@v6
        with:
          name: build
          path: /tmp/build
          overwrite: true
          compression-level: 0
          retention-days: 3
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: test-logs-${{ job.container.id }}
          path: |
            .build/test-logs
            .build/fuzz/logs
            .build/fuzz/failed
          include-hidden-files: true
