import { join } from 'node:path'
import { run, runOrThrow } from '../../harness/process.js'
import { npmPackages } from '../cache.js'
import { versions } from '../versions.js'
import type { Runtime } from './runtime.js'

export const bun: Runtime = {
  about: 'Bun',
  install: async () => {
    const program = await bunProgram()
    return {
      run: (script, options) => run(program, [script], options),
      checks: [
        {
          name: 'bun test with fake timers',
          run: async options => void (await runOrThrow(program, ['test', '--timeout=60000', './bun/'], options)),
        },
      ],
    }
  },
}

/** The npm package `bun` depends on a package with the program for each platform. */
export async function bunProgram(): Promise<string> {
  const folder = await npmPackages('bun', { bun: versions.bun })
  const platform = `${process.platform}-${process.arch === 'arm64' ? 'aarch64' : process.arch}`
  return join(folder, 'node_modules', '@oven', `bun-${platform}`, 'bin', 'bun')
}
