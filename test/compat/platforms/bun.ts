import { join } from 'node:path'
import { npmPackages } from '../cache.js'
import { versions } from '../versions.js'
import { type Runtime, scenarioProject, scenarios } from './runtime.js'

export const bun: Runtime = {
  about: 'Bun',
  async checks(context) {
    const [program, project] = [await bunProgram(), await scenarioProject(context)]
    return {
      ...scenarios((script, options) => project.attempt([program, script], options)),
      'bun test with fake timers': async () => void (await project.run([program, 'test', '--timeout=60000', './bun/'])),
    }
  },
}

/** The npm package `bun` depends on a package with the program for each platform. */
export async function bunProgram(): Promise<string> {
  const folder = await npmPackages('bun', { bun: versions.bun })
  const platform = `${process.platform}-${process.arch === 'arm64' ? 'aarch64' : process.arch}`
  return join(folder, 'node_modules', '@oven', `bun-${platform}`, 'bin', 'bun')
}
