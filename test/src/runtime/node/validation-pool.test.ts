import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import { compressionCode } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { RETRY_MS } from '#src/runtime/node/job-thread.js'
import { SeededRandom } from '../../../support/random.js'
import { poolOnTestHost, summaryOf } from '../../../support/system/validation-pools.js'

function noise(bytes: number, compression: CompressionType): Buffer {
  return buildBatch({ compression, records: [{ timestamp: 1, key: null, value: new SeededRandom(1).bytes(bytes) }] })
}

const COSTLY = noise(20_000, 'gzip')
const SUMMARIES = [summaryOf(COSTLY)]

function setting(t: TestContext, cores = 1.2) {
  const { pool, host, logger } = poolOnTestHost(t, cores)
  const limits = { threadsMax: 7 }
  const offer = (bytes = COSTLY) =>
    pool.isWanted(bytes.length, compressionCode(bytes, 0)) ? pool.summarize(bytes, [0], limits.threadsMax) : null
  /** Offers a batch 40 times in one turn, and returns the jobs that the pool has taken. */
  const flood = (bytes = COSTLY) => Array.from({ length: 40 }, () => offer(bytes)).filter(job => job !== null)
  const startThread = async () => {
    const before = host.workers.length
    assert.deepEqual(flood(), [], 'the event loop does the work until a thread has started')
    assert.equal(host.workers.length, before + 1)
    await host.started()
  }
  /** Floods the pool until it starts no more threads. Returns the jobs that it has taken. */
  const saturate = async () => {
    const jobs = []
    for (;;) {
      const before = host.workers.length
      jobs.push(...flood())
      if (host.workers.length === before) return jobs
      await host.started()
    }
  }
  return { host, logger, limits, offer, flood, startThread, saturate }
}

type Setting = ReturnType<typeof setting>

const reasons: [name: string, prepare: (setting: Setting) => unknown, bytes?: Buffer][] = [
  ['on a quiet process', ({ host }) => host.run(60_000, 0.5)],
  ['for a small batch', () => {}, noise(14_000, 'gzip')],
  ['for lz4', () => {}, noise(500_000, 'lz4')],
  ['for an uncompressed batch', () => {}, noise(500_000, 'none')],
  ['for requests that did not wait', ({ host }) => (host.isLoopIdle = true)],
  ['if the config allows none', ({ limits }) => (limits.threadsMax = 0)],
  ['if the machine has no room', ({ host }) => (host.room = 0)],
]

for (const [name, prepare, bytes] of reasons) {
  test(`no thread starts ${name}`, t => {
    const made = setting(t)
    prepare(made)
    assert.deepEqual(made.flood(bytes), [])
    assert.deepEqual([made.host.workers, made.logger.lines], [[], []])
  })
}

test('each job gets the summaries of its own bytes, which may change after the offer', async t => {
  const { offer, startThread } = setting(t)
  await startThread()
  for (let round = 0; round < 3; round++) {
    const batches = Array.from({ length: 6 }, (_, index) => noise(20_000 + 10 * round + index, 'gzip'))
    const expected = batches.map(bytes => [summaryOf(bytes)])
    const jobs = batches.map(bytes => offer(bytes))
    for (const bytes of batches) bytes.fill(0)
    assert.deepEqual(await Promise.all(jobs), expected)
  }
})

for (const [limit, { cores = 8, room = 8, threadsMax = 7 }] of [
  ['the config', { threadsMax: 2 }],
  ['the machine', { room: 2 }],
  ['the cores that the process gets', { cores: 1.5 }],
] as [string, Record<string, number>][]) {
  test(`the pool grows as far as ${limit} allows, and then refuses jobs`, async t => {
    const { host, limits, saturate } = setting(t, cores)
    host.nextThread = 'stuck'
    host.room = room
    limits.threadsMax = threadsMax
    const jobs = await saturate()
    assert.deepEqual({ threads: host.workers.length, jobs: jobs.length }, { threads: 2, jobs: 12 })
  })
}

test('the pool does not grow while its thread keeps up', async t => {
  const { host, offer, startThread } = setting(t, 8)
  await startThread()
  for (let round = 0; round < 5; round++) assert.deepEqual(await offer(), SUMMARIES)
  assert.equal(host.workers.length, 1)
})

test('threads rest for longer and longer while the process gets no second core', async t => {
  const { host, offer, startThread } = setting(t)
  await startThread()
  /** Returns for each of some windows whether a job was taken. */
  const watch = async (windows: number, cores: number): Promise<string> => {
    let taken = ''
    while (taken.length < windows) {
      host.run(250, cores)
      taken += (await offer()) === null ? '.' : 'x'
    }
    return taken
  }
  assert.equal(await watch(14, 1), 'xx.x..x....x..')
  assert.equal(await watch(10, 1.5), '......xxxx')
  assert.equal(await watch(3, 1), 'x.x')
})

test('killed threads give their jobs back, the pool warns once, and it recovers after a pause', async t => {
  const { host, logger, offer, flood, startThread } = setting(t)
  host.nextThread = 'stuck'
  for (const threads of [1, 2]) {
    await startThread()
    const jobs = [offer(), offer()]
    await host.workers.at(-1)!.terminate()
    assert.deepEqual(await Promise.all(jobs), [[], []])
    assert.deepEqual(flood(), [])
    assert.equal(host.workers.length, threads)
    host.run(RETRY_MS, 1)
  }
  host.nextThread = 'sound'
  await startThread()
  assert.deepEqual(await offer(), SUMMARIES)
  assert.deepEqual(
    logger.lines.map(({ level }) => level),
    ['warn'],
  )
})

test('if another thread cannot start, the event loop gets all jobs back until the pause is over', async t => {
  const { host, logger, offer, flood, startThread } = setting(t, 8)
  host.nextThread = 'stuck'
  await startThread()
  host.nextThread = 'absent'
  assert.deepEqual(await Promise.all(flood()), [[], []])
  await once(host.workers[0]!, 'exit')
  host.nextThread = 'sound'
  assert.deepEqual(flood(), [])
  host.run(RETRY_MS, 1)
  await startThread()
  assert.deepEqual(await offer(), SUMMARIES)
  assert.deepEqual(
    logger.lines.map(({ level }) => level),
    ['warn'],
  )
})

test('a lower limit ends the threads, and gives their jobs back', async t => {
  const { host, logger, limits, saturate, startThread } = setting(t, 8)
  host.nextThread = 'stuck'
  limits.threadsMax = 2
  const jobs = await saturate()
  const ended = host.workers.map(worker => once(worker, 'exit'))
  limits.threadsMax = 1
  await startThread()
  await Promise.all(ended)
  assert.deepEqual(await Promise.all(jobs), Array(12).fill([]))
  assert.equal((await saturate()).length, 6)
  assert.deepEqual(logger.lines, [])
})

test('a higher limit takes effect while the pool is in use', async t => {
  const { host, limits, saturate } = setting(t, 8)
  host.nextThread = 'stuck'
  limits.threadsMax = 1
  await saturate()
  limits.threadsMax = 2
  assert.equal((await saturate()).length, 12)
})

test('threads end after a period without jobs, and start again on demand', async t => {
  const { host, logger, offer, startThread } = setting(t)
  await startThread()
  for (let period = 0; period < 2; period++) {
    assert.deepEqual(await offer(), SUMMARIES)
    host.fireIdleTimers()
  }
  host.fireIdleTimers()
  await once(host.workers[0]!, 'exit')
  await startThread()
  assert.deepEqual(await offer(), SUMMARIES)
  assert.deepEqual(logger.lines, [])
})
