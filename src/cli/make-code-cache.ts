import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { type CompiledScript, CompiledScripts } from './compiled-scripts.js'

// A step of the build: runs a broker from the bundled scripts until it is ready, and saves the bytecode that V8
// compiled. The cache only shortens starts. If no broker can run, as in a sandbox without network, the build continues
// without it.

/** The timeout for starting the broker, which usually takes less than a second. */
const READY_MS_MAX = 60_000

const folder = resolve(process.argv[2]!)
for (const name of readdirSync(folder)) if (/\.cache(\.part)?$/.test(name)) rmSync(`${folder}/${name}`)
const compiled: CompiledScript[] = []
await make(new CompiledScripts(folder, 'ottla/dist/bundle', script => compiled.push(script)))

async function make(scripts: CompiledScripts): Promise<void> {
  let failure: string | null = 'the broker did not start'
  const limit = setTimeout(() => {
    giveUp(`the broker was not ready after ${READY_MS_MAX / 1000} s`)
    process.exit()
  }, READY_MS_MAX)
  const onReady = async (): Promise<void> => {
    try {
      await runEmbedded(scripts)
      keep(compiled)
      failure = null
    } catch (error) {
      failure = messageOf(error)
    }
    // Stop the node with a simulated signal. On Windows, a real one would kill the process with status 1.
    process.emit('SIGTERM', 'SIGTERM')
  }
  try {
    const program = scripts.load('program.cjs') as typeof import('./program.js')
    const args = ['start', '--ephemeral', '--port', '0', '--http', '0', '--log-level', 'silent']
    await program.run(args, { root: new URL('../../../', import.meta.url), onReady: () => void onReady() })
  } catch (error) {
    failure = messageOf(error)
  }
  clearTimeout(limit)
  if (failure !== null) giveUp(failure)
}

/** Runs an embedded broker, so that the cache contains its code, too. */
async function runEmbedded(scripts: CompiledScripts): Promise<void> {
  const { startBroker } = scripts.load('library.cjs') as typeof import('../index.js')
  const broker = await startBroker({ topics: { warm: 1 }, records: { warm: ['record'] } })
  try {
    await broker.records('warm')
  } finally {
    await broker.close()
  }
}

/** Writes each script's bytecode file. If one write fails, it removes all the files that it has written. */
function keep(scripts: readonly CompiledScript[]): void {
  const written: string[] = []
  try {
    for (const { script, cachePath } of scripts) {
      written.push(`${cachePath}.part`)
      writeFileSync(`${cachePath}.part`, script.createCachedData())
    }
    for (const { cachePath } of scripts) {
      written.push(cachePath)
      renameSync(`${cachePath}.part`, cachePath)
    }
  } catch (error) {
    for (const path of written) rmSync(path, { force: true })
    throw error
  }
}

function giveUp(reason: string): void {
  process.stderr.write(`Cannot create the code cache, so starts take longer: ${reason}\n`)
  process.exitCode = 0
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
