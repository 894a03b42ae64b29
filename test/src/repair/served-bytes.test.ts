/** No damaged byte reaches a consumer, with real files and sockets. The consumers here verify nothing themselves. */
import assert from 'node:assert/strict'
import { closeSync, fsyncSync, openSync, readFileSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { encodeRequest } from '#protocol/frame.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { createBroker } from '#src/broker/create-broker.js'
import { embeddedProfile } from '#src/config/profiles.js'
import { singleNodeOptions } from '#src/config/single-node.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { startBroker } from '#src/testing/start-broker.js'
import { FRESH_MS } from '#storage/log/reading/fresh-ranges.js'
import { LogFileRange } from '#storage/log/reading/log-range.js'
import { loadLinuxCalls } from '#storage/system/node-linux-calls.js'
import { batchOfSize } from '../../storage/log/support.js'
import { clientTls, peerFor } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { waitFor } from '../../support/wait.js'
import { validConfig } from '../config/recorded.js'

const SIZE = 50_000
/** The position of each field in a batch. */
const FIELDS = {
  baseOffset: 7,
  length: 11,
  leaderEpoch: 15,
  magic: 16,
  checksum: 17,
  attributes: 22,
  lastOffsetDelta: 26,
  baseTimestamp: 34,
  maxTimestamp: 42,
  producerId: 50,
  producerEpoch: 52,
  baseSequence: 56,
  recordCount: 60,
  value: SIZE - 100,
}

const OPTIONS = { 'log.repair.enable': 'false', 'log.flush.interval.messages': '1000000' }

async function startWithTls(t: TestContext, dataDirectory: string) {
  const kafka = await startBroker({ dataDirectory, tls: true, options: OPTIONS })
  const choices = { security: { tls: await clientTls(kafka.ca!), mechanism: null } }
  const address = kafka.brokers[0]!
  return { port: 0, dial: () => peerFor(t, address, choices), close: () => kafka.close() }
}

/** Does not use `startBroker`, whose connections take no files. */
async function startPlain(t: TestContext, dataDirectory: string) {
  const listeners = 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0'
  const profile = { ...embeddedProfile, listeners, 'log.dirs': dataDirectory }
  const config = validConfig(singleNodeOptions(new Map(Object.entries(OPTIONS)), profile))
  const broker = createBroker(config, { ...embeddedPorts(true), logger: keepingLogger() })
  await broker.start()
  const { port } = broker.listeners.find(({ kind }) => kind === 'broker')!
  return { port, dial: () => peerFor(t, port), close: () => broker.stop() }
}

/** Starts a broker whose topic `t` has `batches` in each partition. */
async function brokerWith(t: TestContext, partitions: number, batches: number, tls = false) {
  const dataDirectory = scratchFolder(t)
  const { port, dial, close } = await (tls ? startWithTls : startPlain)(t, dataDirectory)
  const send = t.mock.method(LogFileRange.prototype, 'send')
  const producer = await dial()
  await producer.send(CreateTopics, 7, { topics: [newTopic('t', partitions, 1)], timeoutMs: 30_000 })
  const indexes = Array.from({ length: partitions }, (_, index) => index)
  const partitionData = indexes.map(index => ({ index, records: batchOfSize(SIZE, { timestamp: Date.now() }) }))
  for (let count = 0; count < batches; count++)
    await producer.send(Produce, 9, { acks: -1, timeoutMs: 30_000, topicData: [{ name: 't', partitionData }] })
  const request = (fetchOffset: number) => {
    const wanted = indexes.map(partition => ({ partition, fetchOffset, partitionMaxBytes: batches * SIZE }))
    return { replicaId: -1, maxWaitMs: 5000, minBytes: 1, topics: [{ topic: 't', partitions: wanted }] }
  }
  const fileOf = (partition: number) => join(dataDirectory, `t-${partition}`, `${'0'.repeat(20)}.log`)
  const expectFilesSent = () => assert.equal(send.mock.callCount() > 0, !tls && loadLinuxCalls() !== null)
  return { port, dial, request, fileOf, expectFilesSent, [Symbol.asyncDispose]: close }
}

/** Waits until nothing that was written or checked before is fresh. */
function untilStale(): Promise<unknown> {
  const staleAt = performance.now() + FRESH_MS
  return waitFor('the checks have expired', () => performance.now() > staleAt)
}

/** Flips a bit on the disk. If `evicts`, the file also leaves the page cache. */
function flipBit(path: string, position: number, evicts: boolean): void {
  const bytes = readFileSync(path)
  const descriptor = openSync(path, 'r+')
  writeSync(descriptor, Uint8Array.of(bytes[position]! ^ 1), 0, 1, position)
  if (evicts) fsyncSync(descriptor)
  if (evicts) loadLinuxCalls()?.dropCached(descriptor, 0, bytes.length)
  closeSync(descriptor)
}

for (const tls of [false, true]) {
  for (const isCold of [false, true]) {
    for (const consumers of [1, 3]) {
      const how = `${isCold ? 'cold' : 'cached'}, ${tls ? 'with' : 'without'} TLS, for ${consumers} consumers`
      test(`a batch with a flipped bit in any field is not served, although it was checked before: ${how}`, async t => {
        const positions = Object.values(FIELDS)
        await using broker = await brokerWith(t, positions.length, 6, tls)
        const peers = await Promise.all(Array.from({ length: consumers }, broker.dial))
        /** Fetches until each partition has returned records, and expects the first `count` batches of its file. */
        const expectBatches = async (peer: (typeof peers)[number], count: number, files: readonly Buffer[]) => {
          for (const served = new Set<number>(); served.size < positions.length;) {
            const { responses } = await peer.send(Fetch, 12, broker.request(0))
            for (const { partitionIndex: index, errorCode, records } of responses[0]!.partitions) {
              assert.equal(errorCode, 0)
              if (records!.length === 0) continue
              assert.ok(files[index]!.subarray(0, count * SIZE).equals(records!), Object.keys(FIELDS)[index])
              served.add(index)
            }
          }
        }
        const files = positions.map((_, partition) => readFileSync(broker.fileOf(partition)))
        await expectBatches(peers[0]!, 6, files)
        broker.expectFilesSent()

        await untilStale()
        for (const [partition, position] of positions.entries())
          flipBit(broker.fileOf(partition), 4 * SIZE + position, isCold)
        await Promise.all(peers.map(peer => expectBatches(peer, 4, files)))
      })
    }
  }
}

for (const isCold of [false, true])
  test(`a slow consumer does not get a batch that goes bad during its response: ${isCold ? 'cold' : 'cached'}`, async t => {
    const batches = 320
    await using broker = await brokerWith(t, 1, batches)
    const socket = connect(broker.port, '127.0.0.1').on('error', () => {})
    t.after(() => socket.destroy())
    socket.write(
      Buffer.concat(encodeRequest(Fetch, { version: 12, correlationId: 1, clientId: 'slow' }, broker.request(0))),
    )
    await new Promise(resolve => socket.once('readable', resolve))
    broker.expectFilesSent()
    await untilStale()
    const path = broker.fileOf(0)
    flipBit(path, (batches - 1) * SIZE + FIELDS.value, isCold)
    const damaged = readFileSync(path).subarray(-SIZE)

    // The connection closes before the batch, unless the response had a copy of the intact one.
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of socket) {
      chunks.push(chunk)
      if ((bytes += chunk.length) >= chunks[0]!.readInt32BE(0) + 4) break
    }
    const received = Buffer.concat(chunks)
    assert.ok(received.length > (batches - 1) * SIZE, 'all intact batches arrive')
    assert.ok(!received.includes(damaged))
  })
