#!/usr/bin/env node
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CompiledScripts } from './cli/compiled-scripts.js'

/** The exit status of Node.js if nothing is left that could end a top-level `await`. */
const UNFINISHED = 13

/** A function, because the bundled command is CommonJS: the loader of ES modules takes 6 ms of a start. */
async function main(): Promise<void> {
  const scripts = new CompiledScripts(dirname(fileURLToPath(import.meta.url)))
  // Sources that were not bundled have no script.
  const program = (
    scripts.has('program.cjs') ? scripts.load('program.cjs') : await import('./cli/program.js')
  ) as typeof import('./cli/program.js')
  const onUnfinished = (): void => {
    process.exitCode ??= UNFINISHED
  }
  process.once('beforeExit', onUnfinished)
  await program.run(process.argv.slice(2), { root: new URL('../../', import.meta.url) })
  process.off('beforeExit', onUnfinished)
}

void main()
