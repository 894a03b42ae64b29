import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { hasRoomForWebAssembly } from '#storage/system/node-limits.js'
import { BUILT_OTTLA } from '../../harness/node.js'
import { freePort } from '../../harness/ports.js'
import { askAddress, connectTo } from '../../support/cluster-client.js'
import { createLedTopic } from '../../support/plain-requests.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

const skip = process.platform !== 'linux' && 'only Linux reports its limits'
const GIB = 1024 ** 3

const under = (limit: string): string[] => ['sh', '-c', `ulimit ${limit} && exec "$@"`, 'sh']
const programOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

async function startUnder(
  t: TestContext,
  limit: string,
  overrides: Record<string, string> = {},
  nodeFlags: string[] = [],
) {
  const [port, data] = [await freePort(2), join(scratchFolder(t), 'data')]
  // Each thread's own arena of the C library would take 64 MiB of the limit, depending on the number of cores.
  const env = { MALLOC_ARENA_MAX: '2' }
  const node = await spawnBroker({ port, data, overrides, nodeFlags, wrapper: under(limit), env })
  t.after(() => node.kill())
  return { node, address: `127.0.0.1:${port}` }
}

function requestOf(values: readonly Buffer[], compression: CompressionType, partitions = 1) {
  const records = buildBatch({
    compression,
    records: values.map(value => ({ timestamp: Date.now(), key: null, value })),
  })
  const partitionData = Array.from({ length: partitions }, (_, index) => ({ index, records }))
  return { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData: [{ name: 'events', partitionData }] }
}

test('WebAssembly is refused only where its reservation would fit and leave too little for the heap', () => {
  const allowed = [2, 7.9, 8, 10.1, 13.9, 14, Infinity].filter(gib => hasRoomForWebAssembly(gib * GIB))
  assert.deepEqual(allowed, [2, 7.9, 14, Infinity])
})

test('under ulimit -v, a node takes small and huge batches of each codec', { skip }, async t => {
  const limit = '-v 1900000'
  const { node, address } = await startUnder(t, limit)
  await createLedTopic(address, 'events', 1)
  for (const compression of ['gzip', 'zstd', 'lz4', 'snappy'] as const) {
    const megabytes = compression === 'snappy' ? 15 : 30
    for (const values of [[Buffer.alloc(9000, 'small')], Array(megabytes).fill(Buffer.alloc(1_000_000))]) {
      const { responses } = await askAddress(address, Produce, requestOf(values, compression), 11)
      assert.equal(responses[0]!.partitionResponses[0]!.errorCode, 0, `${values.length} records with ${compression}`)
    }
  }

  const [shell, ...words] = [...under(limit), process.execPath, BUILT_OTTLA]
  const ottla = (...args: string[]) => execFileSync(shell!, [...words, ...args, '-b', address], { input: 'ink\n' })
  await createLedTopic(address, 'orders', 1)
  ottla('produce', 'orders', '--compression', 'zstd')
  assert.equal(String(ottla('consume', 'orders')), 'ink\n')
  await node.stop()
})

/** Lets clients take all the descriptors that they can get, and then produces to three partitions in each round. */
async function rollInShortage(t: TestContext, overrides: Record<string, string>, rounds: number, flags?: string[]) {
  const { node, address } = await startUnder(t, '-n 128', { ...overrides, 'log.roll.ms': '1' }, flags)
  await createLedTopic(address, 'events', 3)
  const producer = await connectTo(node.port)
  t.after(() => producer.close())
  const sockets = Array.from({ length: 140 }, () =>
    connect(node.port, '127.0.0.1')
      .on('error', () => {})
      .resume(),
  )
  t.after(() => sockets.map(socket => socket.destroy()))
  await Promise.race(sockets.map(socket => once(socket, 'close').catch(() => {})))

  for (let round = 0; round < rounds; round++) {
    const { responses } = await producer.send(Produce, 11, requestOf([Buffer.from('value')], 'none', 3))
    assert.deepEqual(
      responses[0]!.partitionResponses.map(({ errorCode }) => errorCode),
      [0, 0, 0],
    )
  }
  await node.stop()
}

for (const mode of ['adaptive', 'inline']) {
  test(`${mode}: a node rolls segments while clients take all the descriptors that they can get`, { skip }, t =>
    rollInShortage(t, { 'log.dir.io.mode': mode }, 15),
  )
}

for (const mode of ['adaptive', 'inline', 'queued']) {
  test(`${mode}: a node rolls segments while slow syncs hold the descriptors that clients have left`, { skip }, t => {
    const overrides = { 'log.dir.io.mode': mode, 'log.flush.interval.messages': '1000000' }
    return rollInShortage(t, overrides, 50, ['--require', programOf('lagging-syncs.cjs')])
  })
}

for (const scenario of ['calls', 'rename', 'replace']) {
  test(`pending syncs leave descriptors for synchronous calls: ${scenario}`, { skip }, t => {
    const [shell, ...words] = [...under('-n 64'), process.execPath, programOf('held-descriptors.js')]
    assert.equal(String(execFileSync(shell!, [...words, scratchFolder(t), scenario], { timeout: 60_000 })), 'done')
  })
}
