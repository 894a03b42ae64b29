import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { part, step, temporaryFolder } from '../../harness/checks.js'
import { number, toggle } from '../../harness/flags.js'
import type { TestNode } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { defineSuite } from '../../harness/suite.js'
import { createLedTopic } from '../../support/plain-requests.js'
import { type SpawnOptions, spawnBroker } from '../../support/spawned-broker.js'
import { copyClient, kafkajsPackages } from '../suites/kafkajs.js'
import { commitOffsets, expectOffsets, fillWithOffsets, startSteadyClient } from './clients.js'
import { compactLargeBatches } from './compaction.js'
import { createMemoryGroup, type MemoryGroup } from './memory-group.js'
import { checkManyProducers } from './producers.js'
import { checkReplay } from './replay.js'
import { checkHugeBatches, checkLargeRequests } from './requests.js'

const MB = 1048576
const GROUPS = 2000
const PARTITIONS_OF_GROUP = 200
/** The other client must never wait longer than this, ms. */
const PAUSE_MS_MAX = 5000
/** A node that shares a large machine, set up as the manual advises. It runs outside the control group. */
const SMALL_HEAP = { wrapper: ['env', 'OTTLA_MEMORY_MIB=256'], nodeFlags: ['--max-old-space-size=128'] }

export const suite = defineSuite({
  about: `Starts a node with default options in a control group, as in a container, and sends it what the options allow:
requests of 40 MB, and offsets of 2,000 groups with 200 partitions each, while another client produces and fetches.
Then fills the heap of another node with offsets. Needs root.`,
  parts: {
    defaults: 'the checks above',
    requests: 'requests of up to 90 MB to two nodes with 256 MiB',
    batches: 'batches of up to 90 MB on two nodes with 384 MiB',
    replay: 'the replay of a full journal on a node with 256 MiB',
    producers: 'short-lived producers on two nodes with 512 MiB',
  },
  flags: {
    mb: number('the memory of the control group', 512),
    parent: toggle("put the limit on the parent of the node's control group, as a systemd slice does"),
  },
  async run(context, { flags, parts }) {
    if (parts.includes('requests')) await part(context, 'requests', checkLargeRequests)
    if (parts.includes('batches')) await part(context, 'batches', checkHugeBatches)
    if (parts.includes('producers')) await part(context, 'producers', checkManyProducers)
    if (parts.includes('replay')) await part(context, 'replay', checkReplay)
    if (!parts.includes('defaults')) return
    const client = await kafkajsPackages()
    copyClient('kafkajs', client)
    const data = temporaryFolder(context, 'memory')
    const group = createMemoryGroup(flags.mb * MB, flags.parent)
    context.defer(() => group.remove())
    const start = async (options: Partial<SpawnOptions> = {}) => {
      const broker = await spawnBroker({ port: await freePort(), data, wrapper: group.launcher, ...options })
      context.defer(() => broker.end())
      return broker
    }
    await step(context, 'the limit is found', () => expectLimit(group, flags.mb * MB))

    let broker = await start()
    const measure: Measure = (name, body) =>
      step(context, name, async () => {
        try {
          return [await body(), describePeak(broker, group)].filter(Boolean).join('; ')
        } catch (error) {
          console.log(broker.output.slice(-20_000))
          throw error
        }
      })
    await underLoad(measure, broker.port, client)
    await broker.end()
    broker = await start()
    await measure('after a restart all offsets are there', () =>
      expectOffsets(broker.port, 'read', GROUPS, PARTITIONS_OF_GROUP),
    )
    await broker.end()
    broker = await start({ data: temporaryFolder(context, 'compaction') })
    await measure('compaction of batches that inflate to 200 MB', () => compactLargeBatches(broker.port))
    await broker.end()

    await step(context, 'a small heap refuses offsets, and loads the accepted ones', async () => {
      const options = {
        ...SMALL_HEAP,
        data: temporaryFolder(context, 'heap'),
      }
      const full = await start(options)
      await createLedTopic(`localhost:${full.port}`, 'read', PARTITIONS_OF_GROUP)
      const isFull = () => full.output.includes('have reached their memory limit')
      const groups = await fillWithOffsets(full.port, 'read', PARTITIONS_OF_GROUP, isFull)
      await full.end()
      await expectOffsets((await start(options)).port, 'read', groups, PARTITIONS_OF_GROUP)
      return `${groups * PARTITIONS_OF_GROUP} offsets`
    })
  },
})

/** Runs a step that the node must survive, and adds the node's memory usage to the report. */
type Measure = (name: string, body: () => Promise<unknown>) => Promise<void>

async function expectLimit({ launcher: [program, ...args] }: MemoryGroup, bytes: number): Promise<void> {
  const script = "import('./dist/src/runtime/node/memory.js').then(memory => console.log(memory.availableMemory()))"
  assert.equal(Number((await runOrThrow(program!, [...args, process.execPath, '-e', script])).stdout), bytes)
}

async function underLoad(measure: Measure, port: number, client: string): Promise<void> {
  const bootstrap = `localhost:${port}`
  await createLedTopic(bootstrap, 'large', 40)
  await createLedTopic(bootstrap, 'steady', 1)
  const steady = await startSteadyClient(port, 'steady')
  await measure('requests of 40 MB, three at a time', async () => {
    const env = { COMPAT_BOOTSTRAP: bootstrap, COMPAT_TOPIC: 'large', KAFKAJS_NO_PARTITIONER_WARNING: '1' }
    await runOrThrow(process.execPath, ['large.mjs'], { cwd: client, env, timeoutMs: 120_000 })
  })
  await createLedTopic(bootstrap, 'read', PARTITIONS_OF_GROUP)
  await measure(`offsets of ${GROUPS} groups with ${PARTITIONS_OF_GROUP} partitions each`, () =>
    commitOffsets(port, 'read', GROUPS, PARTITIONS_OF_GROUP),
  )
  await measure('all of these offsets are there', () => expectOffsets(port, 'read', GROUPS, PARTITIONS_OF_GROUP))
  await measure('another client', async () => {
    const { records, longestPauseMs } = await steady.stop()
    const remark = `${records} records, longest pause ${longestPauseMs.toFixed(0)} ms`
    assert.ok(longestPauseMs < PAUSE_MS_MAX, `other clients must keep working: ${remark}`)
    return remark
  })
}

/** What the process took at most; it must not have been killed. */
function describePeak(broker: TestNode, group: MemoryGroup): string {
  assert.equal(group.kills(), 0, 'no process is killed for want of memory')
  assert.ok(broker.isRunning)
  const status = readFileSync(`/proc/${broker.program.pid}/status`, 'utf8')
  const resident = Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024
  const all = group.peakBytes() / MB
  return `peak: ${resident.toFixed(0)} MB resident, ${all.toFixed(0)} MB with cached files`
}
