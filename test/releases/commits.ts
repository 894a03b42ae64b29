/** The commit of each earlier version in CHANGELOG.md. Suites and benchmarks build those versions from Git. */
export const RELEASE_COMMITS: Readonly<Record<string, string>> = {
  '0.33.0': '9ff2ceaa',
  '0.32.0': 'b875119e',
  '0.31.0': 'eb94fd60',
  '0.30.0': 'f03f6bac',
  '0.29.0': '20094006',
  '0.28.0': '0ff8097d',
  '0.27.0': '39432654',
  '0.26.0': '50cb5d08',
  '0.25.0': '4a76f2c9',
  '0.24.0': 'f0432330',
  '0.23.0': '5e96c8a9',
  '0.22.0': 'fc3ab4da',
  '0.21.0': '9d02ce2a',
  '0.20.0': '6f94750a',
  '0.19.0': '02545e92',
  '0.18.0': 'a507c622',
  '0.17.0': 'b73008dc',
  '0.16.0': '7c32615c',
  '0.15.0': 'a30d4cee',
  '0.14.0': 'ceed7ef0',
  '0.13.0': 'c5d71bf2',
  '0.12.1': '51ff93b4',
  '0.12.0': '00175548',
  '0.11.1': 'e5de3e6c',
  '0.11.0': '5d1ecdab',
  '0.10.0': '3d3d95e8',
  '0.9.0': '5bdc8410',
  '0.8.0': 'a879f979',
  '0.7.0': '23fe3fea',
  '0.6.0': 'd00f9d9d',
  '0.5.0': 'cf041902',
  '0.4.0': '29bcb9a6',
  '0.3.0': 'c1860bd7',
  '0.2.0': '59ed4f93',
  '0.1.0': 'b9843584',
}

/** The oldest version whose nodes may run beside this version's. Older clusters stop, upgrade and start. */
export const OLDEST_ROLLING_RELEASE = '0.28.0'

/** The version before this one. */
export const PREVIOUS_RELEASE = Object.keys(RELEASE_COMMITS)[0] as string
