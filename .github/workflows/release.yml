# Adding a version to releases.json releases it, once the full run and the release run have passed.
name: release

on:
  push:
    branches: [main]
    paths: [releases.json]
  workflow_dispatch:

permissions:
  contents: read

concurrency: release

jobs:
  checks:
    strategy:
      matrix:
        tier: [full, release]
        shard: [1, 2, 3, 4]
    uses: ./.github/workflows/run.yml
    with:
      options: --${{ matrix.tier }} --shard ${{ matrix.shard }}/4

  publish:
    needs: checks
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      # For the tag.
      contents: write
      # For npm's trusted publishing.
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci
      - run: npm run release
