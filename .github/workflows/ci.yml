# Runs the checks of `.ci/run` once, in parallel shards. Other versions of Node test only what users run with them: the
# server and the installed package.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    name: ${{ matrix.parts }} (Node ${{ matrix.node }})
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include:
          - { node: 24, parts: check sim }
          - { node: 24, parts: unit }
          - { node: 24, parts: e2e }
          - { node: 24, parts: package site }
          - { node: 20, parts: server package }
          - { node: 22, parts: server package }
          - { node: 26, parts: server package }
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm run test:all -- ${{ matrix.parts }}
