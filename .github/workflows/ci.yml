# Runs the parts of `npm test` as parallel jobs. Each job installs the packages that it needs.
name: ci
on:
  push:
  pull_request:
permissions:
  contents: read
jobs:
  test:
    name: ${{ matrix.part }} (Node ${{ matrix.node }})
    runs-on: ubuntu-latest
    timeout-minutes: ${{ matrix.minutes }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { part: check, node: 22, minutes: 15 }
          - { part: unit, node: 22, minutes: 25 }
          - { part: sim, node: 22, minutes: 20 }
          - { part: e2e, node: 22, minutes: 40 }
          # Node 20 is the oldest supported version. These two parts run the server and the installed package.
          - { part: unit, node: 20, minutes: 25 }
          - { part: e2e, node: 20, minutes: 40 }
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm test -- ${{ matrix.part }}
