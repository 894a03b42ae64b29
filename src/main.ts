#!/usr/bin/env node
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CompiledScripts } from './cli/compiled-scripts.js'

/** The exit status of Node.js if nothing is left that could end a top-level `await`. */
const UNFINISHED = 13

/**
 * The threads of the pool of Node.js for a node: enough for a busy log directory beside name lookups, crypto and zlib.
 * Each further thread would delay the start, and workers take over when a stalled directory holds the pool.
 */
const POOL_THREADS = '16'
/** Backups get them too, so that a folder is written while other files are synced. */
const POOL_COMMANDS = ['start', 'docker-start', 'backup', 'restore']

/** A function, because the bundled command is CommonJS: the loader of ES modules takes 6 ms of a start. */
async function main(): Promise<void> {
  // The size counts only before the pool starts. The loader of ES modules has started the pool of this process, but
  // the nodes of `cluster` inherit the variable.
  const command = process.argv[2] ?? ''
  if (command === 'cluster' || (POOL_COMMANDS.includes(command) && import.meta.url.endsWith('.cjs'))) {
    process.env.UV_THREADPOOL_SIZE ??= POOL_THREADS
  }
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
