import { runOrThrow } from '../../harness/process.js'
import { nodeOfVersion } from '../cache.js'
import { versions } from '../versions.js'
import { type Runtime, SCRIPT_MS_MAX } from './runtime.js'

const FOLDER = 'dist/test/protocol/records/compression'
const TESTS = ['kept-decoders', 'compression', 'pieces', 'piece-compressor', 'zstd']

async function runTests(): Promise<void> {
  const program = await nodeOfVersion(versions.oldestNode)
  for (const name of TESTS) {
    await runOrThrow(program, ['--expose-gc', `${FOLDER}/${name}.test.js`], { timeoutMs: SCRIPT_MS_MAX })
  }
}

/** The kept decoders use internals of node:zlib (kept-decoders.ts), which may differ between minor versions. */
export const decoders: Runtime = {
  about: 'decompression on the oldest supported Node.js',
  checks: async () => ({ [`Node.js ${versions.oldestNode}`]: runTests }),
}
