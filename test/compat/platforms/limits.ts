import { runOrThrow } from '../../harness/process.js'
import { nodeOfVersion } from '../cache.js'
import { versions } from '../versions.js'
import type { ProjectCheck, Runtime } from './runtime.js'

const check: ProjectCheck = {
  name: `ulimit -v on Node.js ${versions.oldestNode}`,
  run: async ({ timeoutMs }) => {
    const program = await nodeOfVersion(versions.oldestNode)
    await runOrThrow(program, ['dist/test/storage/system/node-limits.test.js'], { timeoutMs })
  },
}

/** The oldest Node.js has no zstd of its own, and cannot start WebAssembly in a small address space. */
export const limits: Runtime = {
  about: 'a node with a limited address space on the oldest Node.js',
  install: async () => ({ checks: [check] }),
}
