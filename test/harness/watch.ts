/** The loop of `npm test -- --watch`. The watch mode of Node.js cannot do this, because it sees only compiled files. */
import { spawn } from 'node:child_process'
import { once, setMaxListeners } from 'node:events'
import { readdirSync, watch } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'

/** Editors and git change several files in a row. */
const SETTLE_MS = 50
/** What editors, Python and npm write beside the sources. */
const IGNORED = /^(\.(?!ci$|github$)|#)|~$|^(node_modules|__pycache__)$/
/** The output of the build and of running nodes, and what people redirect a test's output to. */
const OUTPUT = /^\.\/(dist|data|ottla-data|ottla-cluster|[^/]*\.(log|txt|out|cpuprofile))$/

/**
 * Runs Node.js with each list of arguments in turn, until one fails, and starts again when a file in the folder
 * changes. A change also stops the current run, so that a test that hangs can be corrected.
 */
export async function runOnChanges(folder: string, commands: readonly string[][]): Promise<never> {
  let round = new AbortController()
  process.on('exit', () => round.abort())
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(0))

  for (; ; round = new AbortController()) {
    setMaxListeners(0, round.signal)
    const changed = once(round.signal, 'abort')
    abortOnChange(folder, round)
    let hasPassed = true
    for (const args of commands) hasPassed &&= !round.signal.aborted && (await succeeds(args, round.signal))
    if (!round.signal.aborted) console.log(`\n${hasPassed ? 'Passed' : 'FAILED'}. Waiting for a change; Ctrl-C ends.`)
    await changed
    console.log(`\n${round.signal.reason} has changed.`)
    await pause(SETTLE_MS)
  }
}

/** Watches each folder by itself. On Linux, `recursive` watches each file, and loses one that an editor replaces. */
function abortOnChange(folder: string, round: AbortController): void {
  const isIgnored = (name: string) => IGNORED.test(name) || OUTPUT.test(`${folder}/${name}`)
  try {
    const watcher = watch(folder, (_, name) => isIgnored(name ?? '') || round.abort(`${folder}/${name}`))
    round.signal.addEventListener('abort', () => watcher.close())
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      if (entry.isDirectory() && !isIgnored(entry.name)) abortOnChange(`${folder}/${entry.name}`, round)
    }
  } catch (error) {
    // The watcher of the parent reports a folder that has just been deleted.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}

/** The command gets a process group, so that the processes of its tests end with it. */
async function succeeds(args: string[], signal: AbortSignal): Promise<boolean> {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit'], detached: true })
  const kill = () => process.kill(-child.pid!, 'SIGKILL')
  signal.addEventListener('abort', kill)
  const [status] = await once(child, 'exit')
  signal.removeEventListener('abort', kill)
  return status === 0
}
