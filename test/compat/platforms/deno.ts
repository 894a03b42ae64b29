import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describeEnd, run, runOrThrow } from '../../harness/process.js'
import { npmPackages } from '../cache.js'
import { versions } from '../versions.js'
import type { ProjectCheck, Runtime } from './runtime.js'

/** The permissions that docs/reference/platforms.md names. */
const PERMISSIONS = ['--allow-net', '--allow-read', '--allow-write', '--allow-env', '--allow-sys']

export const deno: Runtime = {
  about: 'Deno',
  install: async () => {
    const program = await denoProgram()
    return {
      run: (script, options) => run(program, ['run', '-A', script], options),
      childArguments: ['run', '-A'],
      checks: [
        {
          name: 'deno test with sanitizers',
          run: async options => void (await runOrThrow(program, ['test', '-A', '--no-check', 'deno/'], options)),
        },
        permissionsCheck(program),
      ],
    }
  },
}

function permissionsCheck(program: string): ProjectCheck {
  const argumentsWith = (flags: readonly string[]) => ['run', '--no-prompt', ...flags, 'deno/permissions.mjs']
  return {
    name: 'the documented permissions suffice, and the error names a missing one',
    run: async options => {
      const allowed = await runOrThrow(program, argumentsWith(PERMISSIONS), options)
      assert.match(allowed.stdout, /the scenario is complete/)
      for (const missing of PERMISSIONS) {
        const finished = await run(program, argumentsWith(PERMISSIONS.filter(flag => flag !== missing)), options)
        assert.ok(
          finished.code === 1 && finished.stderr.includes(missing),
          `without ${missing}: ${describeEnd(finished)}`,
        )
      }
    },
  }
}

/** The npm package `deno` depends on a package with the program for each platform. */
async function denoProgram(): Promise<string> {
  const folder = await npmPackages('deno', { deno: versions.deno })
  const platform = `${process.platform}-${process.arch}${process.platform === 'linux' ? '-glibc' : ''}`
  return join(folder, 'node_modules', '@deno', platform, 'deno')
}
