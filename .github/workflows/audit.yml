name: Audit dependencies

on:
  push:
    branches: [main]
  pull_request:
    paths: [package.json, package-lock.json]
  # New advisories appear without a commit.
  schedule:
    - cron: '43 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  npm:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # The bundled packages are development dependencies, so those must be included.
      - run: npm audit --package-lock-only --include=dev --include=optional
