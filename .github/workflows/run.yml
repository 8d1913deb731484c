# `.ci/run` with some options, in the Debian that it is written for. The other workflows call this.
name: run

on:
  workflow_call:
    inputs:
      options:
        type: string
        default: ""

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: node:26-bookworm
      # Tests make control groups, namespaces and rings. They also wait for orphans to be reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests of compatibility build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: |
          git config --global --add safe.directory "$PWD"
          read -ra options <<<"$OPTIONS"
          .ci/run "${options[@]}"
        shell: bash
        env:
          OPTIONS: ${{ inputs.options }}
          CHANGED_SINCE: ${{ github.event.pull_request.base.sha || github.event.before }}
      # A maintainer commits what a search has added.
      - if: failure()
        run: git diff -- test/open-findings.json
