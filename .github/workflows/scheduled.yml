# Runs everything once a week; the job `other` builds without a cache. See docs/internals/testing.md.
name: scheduled

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suites:
    uses: ./.github/workflows/test.yml
    with:
      with-long-tests: true

  other:
    strategy:
      fail-fast: false
      matrix:
        command:
          - scripts/test mutations
          - scripts/test proof --full
          - DST_APPLY_TESTS=1 scripts/test templates Provider
          - scripts/test vms
          - scripts/test image
          - scripts/test --sanitize
          - scripts/fuzz --seconds 120
          - scripts/up --debug --detach; scripts/down; swift build --build-system native; swift test --build-system native
    uses: ./.github/workflows/job.yml
    with:
      command: ${{ matrix.command }}
