name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suites:
    strategy:
      fail-fast: false
      matrix:
        # From test/harness/suites.ts. The part kubernetes needs cgroup v1, which GitHub's runners do not have.
        part: [package, simulator, protocol, clients, clusters, security, stores, services, system, docker, tests]
    uses: ./.github/workflows/part.yml
    with:
      part: ${{ matrix.part }}
      flags: --long
