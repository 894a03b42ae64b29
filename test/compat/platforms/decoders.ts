import { runOrThrow } from '../../harness/process.js'
import { nodeOfVersion } from '../cache.js'
import { versions } from '../versions.js'
import type { ProjectCheck, Runtime } from './runtime.js'

const FOLDER = 'dist/test/protocol/records/compression'
const TESTS = [
  [`${FOLDER}/kept-decoders.test.js`],
  [`${FOLDER}/compression.test.js`],
  // Only the pieces of gzip come from node:zlib.
  ['--test-name-pattern=gzip', `${FOLDER}/pieces.test.js`],
]

function checkOf(version: string): ProjectCheck {
  return {
    name: `Node.js ${version}`,
    run: async ({ timeoutMs }) => {
      const program = await nodeOfVersion(version)
      for (const words of TESTS) await runOrThrow(program, ['--expose-gc', ...words], { timeoutMs })
    },
  }
}

/** The tests of decompression on the later versions of Node.js whose native decoders Ottla keeps (kept-decoders.ts). */
export const decoders: Runtime = {
  about: 'decompression on later versions of Node.js',
  install: async () => ({ checks: versions.nodesWithZstd.map(checkOf) }),
}
