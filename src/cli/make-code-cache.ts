import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8'
import { Client } from '../kafka-client/client.js'
import { getTopics } from '../kafka-client/partitions.js'
import { Producer } from '../kafka-client/producer.js'
import { type CompiledScript, CompiledScripts } from './compiled-scripts.js'
import { messageOf } from './output.js'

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
  const restoreFlags = disableBaselineCompiler()
  const limit = setTimeout(() => {
    giveUp(`the broker was not ready after ${READY_MS_MAX / 1000} s`)
    process.exit()
  }, READY_MS_MAX)
  const onReady = async (): Promise<void> => {
    try {
      await runEmbedded(scripts)
      restoreFlags()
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
    const args = ['start', '--ephemeral', '--port', '0', '--http', '0', '--log-format', 'json']
    await program.run(args, { root: new URL('../../../', import.meta.url), onReady: () => void onReady() })
  } catch (error) {
    failure = messageOf(error)
  }
  clearTimeout(limit)
  if (failure !== null) giveUp(failure)
}

/**
 * Turns off Sparkplug, V8's baseline compiler. The cache marks each function that Sparkplug has compiled, and every
 * start would compile it again at its first call. Returns a function that restores the flags. Call it before saving,
 * because V8 refuses a cache that was saved with other flags.
 */
function disableBaselineCompiler(): () => void {
  const tag = cachedDataVersionTag()
  setFlagsFromString('--no-sparkplug')
  return () => {
    if (cachedDataVersionTag() !== tag) setFlagsFromString('--sparkplug')
  }
}

/** Runs embedded brokers, so that the cache also has their code, and the code for a restart and for a first client. */
async function runEmbedded(scripts: CompiledScripts): Promise<void> {
  const { startBroker } = scripts.load('library.cjs') as typeof import('../index.js')
  const seed = { topics: { warm: 1 }, records: { warm: ['record'] } }
  {
    await using broker = await startBroker(seed)
    await broker.records('warm')
  }
  // Use the I/O mode of `ottla start`.
  const options = process.platform === 'win32' ? {} : { 'log.dir.io.mode': 'adaptive' }
  await using restarted = await startBroker({ ...seed, options })
  await restarted.stop()
  await restarted.start()
  await produceOverTcp(restarted.port)
}

/** Writes a record with the unbundled client, whose code therefore stays out of the cache. */
async function produceOverTcp(port: number): Promise<void> {
  const bootstrap = [{ host: '127.0.0.1', port }]
  const security = { tls: null, mechanism: null }
  const client = new Client({ bootstrap, security, clientId: 'build', timeoutMs: READY_MS_MAX }, () => {})
  try {
    const [topic] = await getTopics(client, ['warm'])
    const producer = await Producer.open(client, topic!, 'none')
    producer.add({ timestamp: Date.now(), key: null, value: Buffer.from('record') }, 0)
    await producer.flush()
  } finally {
    client.close()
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
