# For a tag such as v0.10.0, run the gate, build the files of the release, and test them.
# If all of that passes, attach the files to the release page.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/ci.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # Tests run the image in namespaces.
      options: --init --privileged
    env:
      TAG: ${{ github.ref_name }} # make dist refuses a tag that differs from VERSION
    steps:
      - name: Install what the checkout needs
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/languages
      - run: scripts/tools release
      - name: Run make dist, repeat it with its profile, and test the files
        run: RELEASE=1 scripts/test tests/releases/dist
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: build/dist
          if-no-files-found: error

  # Only this job may write, and it runs no code of the repository.
  publish:
    needs: [gate, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      TAG: ${{ github.ref_name }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: dist
      - run: sha256sum --check --strict SHA256SUMS
      # The upload fails if a file exists, so that a published file never changes.
      - name: Attach the files to the release
        run: |
          if gh release view "$TAG" >/dev/null 2>&1; then
            gh release upload "$TAG" ./*
          else
            gh release create "$TAG" ./* --verify-tag --title "raftexample ${TAG#v}" --notes \
              "[What has changed]($GITHUB_SERVER_URL/$GH_REPO/blob/$TAG/CHANGELOG.md), and [how to install]($GITHUB_SERVER_URL/$GH_REPO/blob/$TAG/docs/install.md)."
          fi
