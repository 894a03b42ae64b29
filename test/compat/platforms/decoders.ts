import { runOrThrow } from '../../harness/process.js'
import { nodeOfVersion } from '../cache.js'
import { versions } from '../versions.js'
import type { ProjectCheck, Runtime } from './runtime.js'

const TESTS = ['kept-decoders', 'compression', 'pieces'].map(
  name => `dist/test/protocol/records/compression/${name}.test.js`,
)

function checkOf(version: string): ProjectCheck {
  return {
    name: `Node.js ${version}`,
    run: async ({ timeoutMs }) => {
      const program = await nodeOfVersion(version)
      for (const file of TESTS) await runOrThrow(program, ['--expose-gc', file], { timeoutMs })
    },
  }
}

/** The tests of decompression on the later versions of Node.js whose native decoders Ottla keeps (kept-decoders.ts). */
export const decoders: Runtime = {
  about: 'decompression on later versions of Node.js',
  install: async () => ({ checks: versions.nodesWithZstd.map(checkOf) }),
}
