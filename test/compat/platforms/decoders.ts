import { runOrThrow } from '../../harness/process.js'
import { nodeOfVersion } from '../cache.js'
import { versions } from '../versions.js'
import { type Runtime, SCRIPT_MS_MAX } from './runtime.js'

const FOLDER = 'dist/test/protocol/records/compression'
const TESTS = [
  [`${FOLDER}/kept-decoders.test.js`],
  [`${FOLDER}/compression.test.js`],
  // Only the pieces of gzip come from node:zlib.
  ['--test-name-pattern=gzip', `${FOLDER}/pieces.test.js`],
]

async function runTests(): Promise<void> {
  const program = await nodeOfVersion(versions.oldestNode)
  for (const words of TESTS) await runOrThrow(program, ['--expose-gc', ...words], { timeoutMs: SCRIPT_MS_MAX })
}

/** The kept decoders use internals of node:zlib (kept-decoders.ts), which may differ between minor versions. */
export const decoders: Runtime = {
  about: 'decompression on the oldest supported Node.js',
  checks: async () => ({ [`Node.js ${versions.oldestNode}`]: runTests }),
}
