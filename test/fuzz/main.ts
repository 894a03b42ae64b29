/**
 * npm run fuzz -- [--frames 1000000] [--conversations 1000] [--only PATTERN] [--seed S] [--connections 16]
 * Starts a broker and sends it mutated frames on many connections, while a well-behaved client keeps working. The broker
 * must stay alive and below its memory limit, and the client must not fail. Before that, another broker gets group
 * requests with wrong values (group-fuzzer.ts), and must be able to load what they made it write.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { freePort } from '../harness/ports.js'
import { SeededRandom, testSeed } from '../support/random.js'
import { GUARDING_BUFFERS, type SpawnedBroker, spawnBroker } from '../support/spawned-broker.js'
import { makeFrame, type RequestVector } from './frames.js'
import { awaitGroups, fuzzGroups } from './group-fuzzer.js'
import { SteadyClient } from './steady-client.js'

const { values: options } = parseArgs({
  options: {
    frames: { type: 'string', default: '1000000' },
    conversations: { type: 'string', default: '1000' },
    /** Frames only of the requests whose names match. */
    only: { type: 'string', default: '' },
    seed: { type: 'string', default: String(testSeed()) },
    connections: { type: 'string', default: '16' },
    'resident-mib-max': { type: 'string', default: '700' },
  },
})
const framesWanted = Number(options.frames)
const random = new SeededRandom(Number(options.seed))
const residentMibMax = Number(options['resident-mib-max'])

/** Few, because the broker closes the connection at the first invalid frame and ignores the rest. */
const FRAMES_A_WRITE = 4
const FRAMES_A_CONNECTION_MAX = 24
const ERROR_LINES = /^.*"level":[56]0.*$/gm
const VECTOR_BYTES_MAX = 4096
/** Valid requests of these kinds would break the test. */
const LEFT_OUT = new Set(['UnregisterBrokerRequest', 'DeleteTopicsRequest', 'UpdateFeaturesRequest'])

const vectors: RequestVector[] = gunzipSync(readFileSync('test/vectors/messages.jsonl.gz'))
  .toString('utf8')
  .split('\n')
  .filter(line => line !== '')
  .map(line => JSON.parse(line) as RequestVector)
  .filter(vector => vector.kind === 'request' && !LEFT_OUT.has(vector.name) && vector.hex.length < 2 * VECTOR_BYTES_MAX)
  .filter(vector => new RegExp(options.only).test(vector.name))

let sent = 0
let connections = 0
let closedByBroker = 0
let residentMibPeak = 0

/** Sends frames on one connection until the broker closes it or its share is sent. Some connections never read. */
function attack(port: number): Promise<void> {
  return new Promise(resolve => {
    const socket: Socket = connect({ port, host: '127.0.0.1' })
    const share = 1 + random.below(FRAMES_A_CONNECTION_MAX)
    let mine = 0
    connections++
    socket.on('error', () => {})
    let isOurs = false
    socket.once('close', () => {
      if (!isOurs) closedByBroker++
      resolve()
    })
    if (random.below(10) > 0) socket.resume()
    const more = (): void => {
      while (!socket.destroyed && mine < share && sent < framesWanted) {
        const frames: Buffer[] = []
        for (let i = 0; i < FRAMES_A_WRITE && mine < share; i++, mine++) frames.push(makeFrame(random, vectors))
        sent += frames.length
        if (!socket.write(Buffer.concat(frames))) {
          socket.once('drain', more)
          return
        }
      }
      if (socket.destroyed) return
      isOurs = true
      if (random.below(10) === 0) socket.destroy()
      else socket.end(() => socket.destroy())
    }
    socket.setTimeout(300, () => {
      isOurs = true
      socket.destroy()
    })
    socket.once('connect', more)
  })
}

async function attackUntilEnough(broker: SpawnedBroker): Promise<void> {
  while (sent < framesWanted && broker.isRunning()) {
    await attack(broker.port)
    residentMibPeak = Math.max(residentMibPeak, broker.isRunning() ? broker.residentMib() : 0)
  }
}

/** Returns the failures. An error in the log is one: a handler has thrown, or a coordinator cannot load its records. */
async function converse(data: string): Promise<string[]> {
  const overrides = {
    'offsets.topic.num.partitions': '2',
    'share.coordinator.state.topic.num.partitions': '2',
    'group.consumer.assignment.interval.ms': '0',
    'group.share.assignment.interval.ms': '0',
    'group.streams.assignment.interval.ms': '0',
    'group.streams.initial.rebalance.delay.ms': '0',
  }
  const found: string[] = []
  const withBroker = async (use: (port: number) => Promise<void>): Promise<void> => {
    const broker = await spawnBroker({ port: await freePort(), data, overrides, nodeOptions: GUARDING_BUFFERS })
    const errors = new Set<string>()
    const watch = (text: Buffer | string): void => {
      for (const line of String(text).match(ERROR_LINES) ?? []) errors.add(line.slice(0, 1000))
    }
    watch(broker.output())
    broker.process.stdout!.on('data', watch)
    broker.process.stderr!.on('data', watch)
    await use(broker.port).catch(error => found.push(String(error)))
    if (!broker.isRunning()) found.push(`the broker ended: ${broker.output()}`)
    await broker.stop('SIGKILL')
    found.push(...[...errors].slice(0, 10))
  }
  await withBroker(async port => {
    const client = await SteadyClient.start(port)
    found.push(...(await fuzzGroups(port, new SeededRandom(random.seed), Number(options.conversations))))
    found.push(...(await client.finish()))
  })
  await withBroker(awaitGroups)
  return found
}

const folder = mkdtempSync(join(tmpdir(), 'ottla-fuzz-'))
const failures: string[] = []
console.log(`seed ${random.seed}, ${framesWanted} frames`)
failures.push(...(await converse(join(folder, 'groups'))))
const broker = await spawnBroker({ port: await freePort(), data: join(folder, 'data'), nodeOptions: GUARDING_BUFFERS })
try {
  const client = await SteadyClient.start(broker.port)
  await Promise.all(Array.from({ length: Number(options.connections) }, () => attackUntilEnough(broker)))
  if (!broker.isRunning()) failures.push(`the broker ended: ${broker.output()}`)
  failures.push(...(await client.finish()))
  if (residentMibPeak > residentMibMax) failures.push(`memory reached ${residentMibPeak.toFixed(0)} MiB`)
  console.log(`${sent} frames over ${connections} connections, ${closedByBroker} closed by the broker`)
  console.log(`client: ${client.summary()}; peak memory ${residentMibPeak.toFixed(0)} MiB of ${residentMibMax}`)
  if (broker.isRunning()) {
    const code = await broker.stop()
    if (code !== 0) failures.push(`the broker ended with ${code} after SIGTERM: ${broker.output()}`)
  }
} finally {
  if (broker.isRunning()) await broker.stop('SIGKILL')
  rmSync(folder, { recursive: true, force: true })
}
for (const failure of failures) console.log(`FAILED: ${failure}`)
console.log(`${failures.length === 0 ? 1 : 0} passed, ${failures.length} failed`)
process.exitCode = failures.length === 0 ? 0 : 1
