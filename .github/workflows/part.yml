name: One part of .ci/run

on:
  workflow_call:
    inputs:
      part:
        type: string
        required: true
      flags:
        type: string
        default: ''

jobs:
  run:
    name: ${{ inputs.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      # The suites get Helm and the S3 servers from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - if: inputs.part != 'system'
        run: .ci/run ${{ inputs.flags }} ${{ inputs.part }}
      - if: inputs.part == 'system'
        run: sudo env "PATH=$PATH" .ci/run ${{ inputs.flags }} system
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ inputs.part }}
          path: .cache/ci
          include-hidden-files: true
