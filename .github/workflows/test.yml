# On each push and pull request: builds once, then runs every suite as a job of its own, without the tests that take
# many minutes each. The limits allow for two slow cores and an empty cache. See docs/internals/testing.md.
name: test

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      with-long-tests: {type: boolean, required: true}

permissions:
  contents: read

concurrency:
  group: test-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  build:
    uses: ./.github/workflows/job.yml
    with:
      command: scripts/test --short build
      build: publish
      cache: dependencies
      minutes: 120

  test:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        suite:
          - unit
          - simulations
          - s3
          - identity
          - cluster
          - faults
          - features
          - project
          - upgrade
          - proof
          - cloud
          - monitoring
          - console
          - templates
          - packaging
          - compose
          - helm
          - release
    uses: ./.github/workflows/job.yml
    with:
      command: scripts/test ${{ !inputs.with-long-tests && '--short' || '' }} ${{ matrix.suite }}
      build: reuse
      cache: ${{ matrix.suite == 'upgrade' && 'release' || '' }}
      minutes: ${{ inputs.with-long-tests && 345 || 180 }}
