# On a tag vVERSION: builds and tries the release for amd64 and arm64, and attaches its files to a
# GitHub release. See docs/deploy/releases.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  IMAGE: ${{ vars.IMAGE_REPOSITORY }}

defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-24.04}
          - {architecture: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build
        run: |
          scripts/release --tag "$GITHUB_REF_NAME" --output "$RUNNER_TEMP/release" \
            ${IMAGE:+--image-repository "$IMAGE"}
      - name: Store and read an object with the image
        run: |
          export DSTORAGE_IMAGE=dstorage:${GITHUB_REF_NAME#v}
          compose/up
          compose/down --volumes
      - name: Store and read an object with the MinIO variant
        run: |
          docker run --detach --name minio --env MINIO_ROOT_USER=admin \
            --env "MINIO_ROOT_PASSWORD=$(openssl rand -hex 16)" "dstorage-minio:${GITHUB_REF_NAME#v}" server /data
          docker exec minio sh -c 'mc ready local && dstnode prove'
          docker rm --force --volumes minio
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.architecture }}
          path: ${{ runner.temp }}/release
          if-no-files-found: error
          compression-level: 0

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
      - name: Merge and verify the checksums
        run: |
          mkdir release
          # Both builds pack the same chart, with different timestamps.
          rm arm64/dstorage-chart-*.tgz
          sed -i '/ dstorage-chart-/d' arm64/SHA256SUMS
          mv {amd64,arm64}/dst* release
          cat {amd64,arm64}/SHA256SUMS >release/SHA256SUMS
          cd release
          sha256sum --check SHA256SUMS
      - name: Push the multi-architecture images
        if: vars.IMAGE_REPOSITORY != ''
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_TOKEN: ${{ secrets.REGISTRY_TOKEN }}
        run: |
          version=${GITHUB_REF_NAME#v}
          # An owner's name may have capitals, but an image's may not.
          IMAGE=${IMAGE,,}
          docker login --username "$REGISTRY_USER" --password-stdin "${IMAGE%%/*}" <<<"$REGISTRY_TOKEN"
          for variant in "" -minio; do
            target=$IMAGE$variant:$version
            for architecture in amd64 arm64; do
              docker load --input "release/dstorage$variant-image-$version-$architecture.tar.gz"
              docker tag "dstorage$variant:$version" "$target-$architecture"
              docker push "$target-$architecture"
            done
            docker buildx imagetools create --tag "$target" "$target"-{amd64,arm64}
          done
      - name: Create the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes release/*
