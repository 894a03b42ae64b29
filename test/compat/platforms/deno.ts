import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describeEnd } from '../../harness/process.js'
import { npmPackages } from '../cache.js'
import type { Project } from '../packed/project.js'
import { versions } from '../versions.js'
import { type Runtime, scenarioProject, scenarios } from './runtime.js'

/** The permissions that docs/reference/platforms.md names. */
const PERMISSIONS = ['--allow-net', '--allow-read', '--allow-write', '--allow-env', '--allow-sys']

export const deno: Runtime = {
  about: 'Deno',
  async checks(context) {
    const [program, project] = [await denoProgram(), await scenarioProject(context)]
    return {
      ...scenarios((script, options) => project.attempt([program, 'run', '-A', script], options), ['run', '-A']),
      'deno test with sanitizers': async () => void (await project.run([program, 'test', '-A', '--no-check', 'deno/'])),
      'the documented permissions suffice, and the error names a missing one': () => checkPermissions(project, program),
    }
  },
}

async function checkPermissions({ run, attempt }: Project, program: string): Promise<void> {
  const commandWith = (flags: readonly string[]) => [program, 'run', '--no-prompt', ...flags, 'deno/permissions.mjs']
  assert.match(await run(commandWith(PERMISSIONS)), /the scenario is complete/)
  for (const missing of PERMISSIONS) {
    const finished = await attempt(commandWith(PERMISSIONS.filter(flag => flag !== missing)))
    assert.ok(finished.code === 1 && finished.stderr.includes(missing), `without ${missing}: ${describeEnd(finished)}`)
  }
}

/** The npm package `deno` depends on a package with the program for each platform. */
async function denoProgram(): Promise<string> {
  const folder = await npmPackages('deno', { deno: versions.deno })
  const platform = `${process.platform}-${process.arch}${process.platform === 'linux' ? '-glibc' : ''}`
  return join(folder, 'node_modules', '@deno', platform, 'deno')
}
