# Runs the parts of `npm run test:long` as parallel jobs, once a day and on request.
name: long
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ matrix.minutes }}
    strategy:
      fail-fast: false
      matrix:
        # Each timeout exceeds the time limit of the part's longest step in tool/long-checks.mjs, so that a step that
        # hangs is reported by name.
        include:
          - { part: seeds, minutes: 330 }
          - { part: tables, minutes: 330 }
          - { part: guests, minutes: 60 }
          - { part: application, minutes: 60 }
          - { part: lines, minutes: 90 }
          - { part: splits, minutes: 60 }
          - { part: mixed, minutes: 330 }
          - { part: fuzz, minutes: 30 }
          - { part: unit, minutes: 100 }
          - { part: mutants, minutes: 330 }
          - { part: worlds, minutes: 330 }
          - { part: world-mutants, minutes: 330 }
          - { part: load, minutes: 55 }
          - { part: chaos, minutes: 100 }
          - { part: full, minutes: 160 }
          - { part: package, minutes: 40 }
          - { part: hidden, minutes: 110 }
          - { part: firefox, minutes: 55 }
          - { part: webkit, minutes: 55 }
          - { part: terraform, minutes: 55 }
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      # The runner already has Chrome and Firefox. The job does not run as root, so the script cannot install WebKit.
      - if: matrix.part == 'webkit'
        run: sudo apt-get update && sudo apt-get install -y webkit2gtk-driver xvfb
      - if: matrix.part == 'terraform'
        uses: hashicorp/setup-terraform@v4
        with:
          terraform_wrapper: false
      - run: npm run test:long -- ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ matrix.part }}
          path: test-results
