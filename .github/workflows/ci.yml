# The gate for each change, and all stages each night or on request.
# docs/dev/contributing.md describes them.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # release.yml runs the gate for a tag
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      effort:
        description: The factor for the time of each search
        type: number
        default: 1

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  RUN: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'all' || '' }}
  EFFORT: ${{ inputs.effort || 1 }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 30 || 240 }}
    container:
      image: debian:12
      # Tests create network namespaces and loop devices.
      options: --init --privileged --volume /dev:/dev
    steps:
      - name: Install what the checkout needs
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # earlier releases are built from the history
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Install the languages whose versions in Debian are too old
        run: .ci/languages
      - run: .ci/run ${RUN:+"$RUN"}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: |
            build/ci
            build/failed
