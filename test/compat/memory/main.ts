import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { createTopic } from '../../harness/wire.js'
import { type SpawnedBroker, spawnBroker } from '../../support/spawned-broker.js'
import { copyClient, kafkajsPackages } from '../suites/kafkajs.js'
import { commitOffsets, expectOffsets, startSteadyClient } from './clients.js'
import { createMemoryGroup, type MemoryGroup } from './memory-group.js'

const usage = `npm run compat -- memory [--mb N] [--parent]

Starts a node with default options in a control group of 512 MB, as in a container, and sends it what the options allow:
requests of 40 MB, and offsets of 2,000 groups with 200 partitions each, while another client produces and fetches. Takes
the rights of root.

  --mb N    another amount of memory
  --parent  put the limit on the parent of the node's control group, as a systemd slice does
`

const MB = 1048576
const GROUPS = 2000
const PARTITIONS_OF_GROUP = 200
/** The other client must never wait longer than this, ms. */
const PAUSE_MS_MAX = 5000

/** `npm run compat -- memory`. Returns the exit status. */
export async function memoryMain(args: readonly string[]): Promise<number> {
  const options = {
    mb: { type: 'string', default: '512' },
    parent: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  } as const
  const { values } = parseArgs({ args: [...args], options })
  if (values.help) {
    process.stdout.write(usage)
    return 0
  }
  const client = await kafkajsPackages()
  copyClient('kafkajs', client)
  const data = mkdtempSync(join(tmpdir(), 'ottla-memory-'))
  const group = createMemoryGroup(Number(values.mb) * MB, values.parent)
  const withBroker = async (body: (broker: SpawnedBroker) => Promise<void>): Promise<void> => {
    const broker = await spawnBroker({ port: await freePort(), data, launcher: group.launcher })
    try {
      await body(broker)
    } catch (error) {
      process.stdout.write(broker.output())
      throw error
    } finally {
      await broker.stop()
    }
  }
  try {
    await timed('the limit is found', () => expectLimit(group, Number(values.mb) * MB))
    await withBroker(broker => underLoad(broker, group, client))
    await withBroker(broker => afterRestart(broker, group))
    return 0
  } catch (error) {
    process.stdout.write(`FAIL ${(error as Error).stack}\n`)
    return 1
  } finally {
    group.remove()
    rmSync(data, { recursive: true, force: true })
  }
}

async function expectLimit({ launcher: [program, ...args] }: MemoryGroup, bytes: number): Promise<void> {
  const script = "import('./dist/src/runtime/node/memory.js').then(memory => console.log(memory.availableMemory()))"
  assert.equal(Number((await runOrThrow(program!, [...args, process.execPath, '-e', script])).stdout), bytes)
}

async function underLoad(broker: SpawnedBroker, group: MemoryGroup, client: string): Promise<void> {
  const bootstrap = `localhost:${broker.port}`
  await createTopic(bootstrap, 'large', 40)
  await createTopic(bootstrap, 'steady', 1)
  const steady = await startSteadyClient(broker.port, 'steady')
  await timed('requests of 40 MB, three at a time', async () => {
    const env = { COMPAT_BOOTSTRAP: bootstrap, COMPAT_TOPIC: 'large', KAFKAJS_NO_PARTITIONER_WARNING: '1' }
    await runOrThrow(process.execPath, ['large.mjs'], { cwd: client, env, timeoutMs: 120_000 })
  })
  report(broker, group)
  await createTopic(bootstrap, 'read', PARTITIONS_OF_GROUP)
  await timed(`offsets of ${GROUPS} groups with ${PARTITIONS_OF_GROUP} partitions each`, () =>
    commitOffsets(broker.port, 'read', GROUPS, PARTITIONS_OF_GROUP),
  )
  await timed('all of these offsets are there', () => expectOffsets(broker.port, 'read', GROUPS, PARTITIONS_OF_GROUP))
  const { records, longestPauseMs } = await steady.stop()
  process.stdout.write(`ok   another client: ${records} records, longest pause ${longestPauseMs.toFixed(0)} ms\n`)
  assert.ok(longestPauseMs < PAUSE_MS_MAX, 'other clients keep working')
  report(broker, group)
}

async function afterRestart(broker: SpawnedBroker, group: MemoryGroup): Promise<void> {
  await timed('after a restart all offsets are there', () =>
    expectOffsets(broker.port, 'read', GROUPS, PARTITIONS_OF_GROUP),
  )
  report(broker, group)
}

async function timed(what: string, body: () => Promise<void>): Promise<void> {
  const startedAt = performance.now()
  await body()
  process.stdout.write(`ok   ${what} (${((performance.now() - startedAt) / 1000).toFixed(1)} s)\n`)
}

/** What the process took at most; it must not have been killed. */
function report(broker: SpawnedBroker, group: MemoryGroup): void {
  assert.equal(group.kills(), 0, 'no process is killed for want of memory')
  assert.ok(broker.isRunning())
  const status = readFileSync(`/proc/${broker.process.pid}/status`, 'utf8')
  const resident = Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024
  const all = group.peakBytes() / MB
  process.stdout.write(`     peak: ${resident.toFixed(0)} MB resident, ${all.toFixed(0)} MB with cached files\n`)
}
