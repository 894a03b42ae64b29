#!/usr/bin/env node
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CompiledScripts } from './cli/compiled-scripts.js'
import { explainOldNode } from './cli/node-build.js'

/** The exit status if the event loop empties before the command ends. Node.js uses it for an unsettled `await`. */
const UNFINISHED = 13
/** The exit status if Node.js is too old. Status 1 of `ottla check` would mean lost records. */
const CANNOT_RUN = 2

/**
 * The size of libuv's thread pool: enough for a busy log directory plus DNS lookups, crypto and zlib. More threads
 * would slow down startup. If a hung disk blocks the pool, file I/O moves to worker threads.
 */
const POOL_THREADS = '16'
/** The commands that use POOL_THREADS. Backup and restore need them to write some files while syncing others. */
const POOL_COMMANDS = ['start', 'docker-start', 'kafka-server-start', 'backup', 'restore']

/** Runs the command. There is no top-level `await`, because the bundle is CommonJS, which starts faster. */
async function main(): Promise<void> {
  const problem = explainOldNode()
  if (problem !== null) {
    console.error(problem)
    process.exitCode = CANNOT_RUN
    return
  }

  // UV_THREADPOOL_SIZE has no effect once the pool has started, and the ES module loader starts it before we get here.
  // So set it only in the CommonJS bundle, or for `cluster`, whose child processes inherit it.
  // The image calls Kafka's scripts as `kafka-tool -- NAME`.
  const command = process.argv[process.argv[2] === 'kafka-tool' ? 4 : 2] ?? ''
  if (command === 'cluster' || (POOL_COMMANDS.includes(command) && import.meta.url.endsWith('.cjs'))) {
    process.env.UV_THREADPOOL_SIZE ??= POOL_THREADS
  }
  const scripts = new CompiledScripts(dirname(fileURLToPath(import.meta.url)))
  // Load the bundled script if there is one, and otherwise the unbundled module.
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
