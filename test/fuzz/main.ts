import assert from 'node:assert/strict'
import { connect, type Socket } from 'node:net'
import { check, part, type SuiteContext, step, temporaryFolder } from '../harness/checks.js'
import { type FlagValues, number, text } from '../harness/flags.js'
import type { TestNode } from '../harness/node.js'
import { freePort } from '../harness/ports.js'
import { defineSuite } from '../harness/suite.js'
import { readJsonLines } from '../support/fixtures/json-lines.js'
import { SeededRandom, testSeed } from '../support/random.js'
import { GUARDING_BUFFERS, spawnBroker } from '../support/spawned-broker.js'
import { makeFrame, type RequestVector } from './frames.js'
import { awaitGroups, fuzzGroups } from './group-fuzzer.js'
import { SteadyClient } from './steady-client.js'

const FLAGS = {
  frames: number('the number of mutated frames', 1_000_000),
  minutes: number('send frames for this long, instead of a number of them'),
  conversations: number('the number of conversations with group coordinators', 1000),
  only: text('PATTERN', 'only mutate the requests whose names match', ''),
  seed: number('chooses the mutations (default: random)'),
  connections: number('the number of connections at a time', 16),
  'resident-mib-max': number('the memory limit of the broker', 700),
}

/** Few, because the broker closes the connection at the first invalid frame and ignores the rest. */
const FRAMES_A_WRITE = 4
const FRAMES_A_CONNECTION_MAX = 24
const ERROR_LINES = /^.*"level":[56]0.*$/gm
const VECTOR_BYTES_MAX = 4096
/** Valid requests of these kinds would break the test. */
const LEFT_OUT = new Set(['UnregisterBrokerRequest', 'DeleteTopicsRequest', 'UpdateFeaturesRequest'])

function readVectors(names: RegExp): RequestVector[] {
  return readJsonLines<RequestVector>('test/vectors/messages.jsonl.gz')
    .filter(({ kind, name, hex }) => kind === 'request' && !LEFT_OUT.has(name) && hex.length < 2 * VECTOR_BYTES_MAX)
    .filter(({ name }) => names.test(name))
}

let sent = 0
let connections = 0
let closedByBroker = 0

/** Sends frames on one connection until the broker closes it or its share is sent. Some connections never read. */
function attack(port: number, random: SeededRandom, vectors: RequestVector[], wantsMore: () => boolean): Promise<void> {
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
      while (!socket.destroyed && mine < share && wantsMore()) {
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

function expectNone(failures: readonly string[]): void {
  assert.ok(failures.length === 0, failures.join('\n'))
}

async function startBroker(context: SuiteContext, data: string, overrides = {}): Promise<TestNode> {
  const broker = await spawnBroker({ port: await freePort(), data, overrides, nodeFlags: GUARDING_BUFFERS })
  context.defer(() => broker.kill())
  return broker
}

/**
 * Fuzzes a broker with sequences of requests. Any error in the broker's log fails the check, because it means that a
 * handler has thrown or that a coordinator cannot load its records.
 */
async function converse(context: SuiteContext, seed: number, conversations: number): Promise<void> {
  const overrides = {
    'offsets.topic.num.partitions': '2',
    'share.coordinator.state.topic.num.partitions': '2',
    'group.consumer.assignment.interval.ms': '0',
    'group.share.assignment.interval.ms': '0',
    'group.streams.assignment.interval.ms': '0',
    'group.streams.initial.rebalance.delay.ms': '0',
  }
  const data = temporaryFolder(context, 'fuzz')
  const checkWithBroker = (name: string, use: (port: number) => Promise<unknown>) =>
    check(context, name, async () => {
      const { port, program } = await startBroker(context, data, overrides)
      const found: string[] = []
      await use(port).catch(error => found.push(String(error)))
      if (!program.isRunning) found.push(`the broker ended: ${program.lastLines()}`)
      await program.stop('SIGKILL')
      const errors = new Set(
        program
          .output()
          .match(ERROR_LINES)
          ?.map(line => line.slice(0, 1000)),
      )
      expectNone([...found, ...[...errors].slice(0, 10)])
    })
  await checkWithBroker('requests with wrong values cause no error', async port => {
    const client = await SteadyClient.start(port)
    expectNone([...(await fuzzGroups(port, new SeededRandom(seed), conversations)), ...(await client.finish())])
  })
  await checkWithBroker('the coordinators load what these requests have written', awaitGroups)
}

async function sendFrames(context: SuiteContext, seed: number, flags: FlagValues<typeof FLAGS>): Promise<void> {
  const [random, vectors] = [new SeededRandom(seed), readVectors(new RegExp(flags.only))]
  const broker = await startBroker(context, temporaryFolder(context, 'fuzz'))
  const client = await SteadyClient.start(broker.port)
  const endsAt = performance.now() + (flags.minutes ?? 0) * 60_000
  const wantsMore = () => (flags.minutes === undefined ? sent < flags.frames : performance.now() < endsAt)
  let peakMib = 0
  const attackUntilEnough = async () => {
    while (wantsMore() && broker.isRunning) {
      await attack(broker.port, random, vectors, wantsMore)
      peakMib = Math.max(peakMib, broker.isRunning ? broker.program.residentMib() : 0)
    }
  }

  await step(context, 'the broker stays alive', async () => {
    await Promise.all(Array.from({ length: flags.connections }, attackUntilEnough))
    broker.program.assertRunning()
    return `${sent} frames over ${connections} connections, ${closedByBroker} closed by the broker`
  })
  await check(context, 'a well-behaved client keeps working', async () => {
    expectNone(await client.finish())
    return client.summary()
  })
  await check(context, 'the broker stays below its memory limit', () => {
    const remark = `peak memory ${peakMib.toFixed(0)} MiB of ${flags['resident-mib-max']}`
    assert.ok(!(peakMib > flags['resident-mib-max']), remark)
    return remark
  })
  await check(context, 'the broker ends with status 0 after SIGTERM', async () =>
    assert.equal(await broker.end(), 0, broker.program.lastLines()),
  )
}

await defineSuite({
  about: `Sends a broker group requests with wrong values. Then sends another broker mutated frames on many connections,
while a well-behaved client keeps working.`,
  flags: FLAGS,
  run: async (context, { flags }) => {
    const seed = flags.seed ?? testSeed()
    console.log(`seed ${seed}`)
    await part(context, 'groups', context => converse(context, seed, flags.conversations))
    await part(context, 'frames', context => sendFrames(context, seed, flags))
  },
})('npm run fuzz --', process.argv.slice(2))
