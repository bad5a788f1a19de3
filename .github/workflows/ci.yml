# Runs `npm test` and `npm run test:rest` as parallel jobs. Each job installs the packages that it needs.
name: ci
on:
  push:
  pull_request:
permissions:
  contents: read
jobs:
  test:
    name: ${{ matrix.script }} (Node ${{ matrix.node }})
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        script: ["test", "test:rest"]
        # The package's minimum version, and the versions that the Node project supports.
        node: [20, 22, 24, 26]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm run ${{ matrix.script }}
