# Runs everything once a week, without a cache. See docs/internals/testing.md.
name: scheduled

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        command:
          - scripts/test all
          - scripts/test --sanitize
          - scripts/up --debug --detach; scripts/down; swift build; swift test
    uses: ./.github/workflows/test.yml
    with:
      command: ${{ matrix.command }}
