/** A job sends its records and closes or half-closes, while its connection waits for something. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import { test } from 'node:test'
import tls from 'node:tls'
import { encodeRequest } from '#protocol/frame.js'
import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Produce } from '#protocol/messages/produce.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import type { Api, Encodable, Fields } from '#protocol/schema.js'
import { FrameCounter } from '#src/base/frame-counter.js'
import { type EmbeddedBroker, startBroker } from '#src/index.js'
import { valuesOf } from '../../support/plain-requests.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { eventually } from '../../support/wait.js'
import { batchOf, produceRequest } from '../handlers/replica-support.js'

const users = { job: 'secret' }
const LISTENERS = { PLAINTEXT: {}, SSL: { tls: true }, SASL_PLAINTEXT: { users }, SASL_SSL: { tls: true, users } }
const VALUES = Array.from({ length: 10 }, (_, index) => `record ${index}`)

function frameOf<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, body: Encodable<Q>): Buffer {
  return Buffer.concat(encodeRequest(api, { version, correlationId: 0, clientId: 'job' }, body))
}

async function ask(socket: net.Socket, frame: Buffer): Promise<void> {
  socket.write(frame)
  await once(socket, 'data')
}

async function connect({ port, ca }: EmbeddedBroker, protocol: string): Promise<net.Socket> {
  const address = { host: '127.0.0.1', port }
  const hasTls = protocol.endsWith('SSL')
  const socket = hasTls ? tls.connect({ ...address, ca: ca! }) : net.connect(address)
  await once(socket.setNoDelay(), hasTls ? 'secureConnect' : 'connect')
  if (protocol.startsWith('SASL')) {
    await ask(socket, frameOf(SaslHandshake, 1, { mechanism: 'PLAIN' }))
    await ask(socket, frameOf(SaslAuthenticate, 1, { authBytes: Buffer.from('\0job\0secret') }))
  }
  return socket.resume()
}

async function sendAndDisconnect(socket: net.Socket, topic: string, values: readonly string[]): Promise<void> {
  const batches = values.map(value => batchOf([value], { timestamp: Date.now(), compression: 'gzip' }))
  socket.end(Buffer.concat(batches.map(batch => frameOf(Produce, 9, produceRequest(batch, { topic, acks: 0 })))))
  await once(socket, 'close')
}

function assertStored(kafka: EmbeddedBroker, topic: string, values: readonly string[]): Promise<void> {
  const beginnings = (texts: readonly (string | null)[]) => texts.map(text => text?.slice(0, 10))
  return eventually(async () => assert.deepEqual(beginnings(await valuesOf(kafka, topic)), beginnings(values)), 20_000)
}

for (const [protocol, security] of Object.entries(LISTENERS)) {
  test(`${protocol}: all records of a job that has disconnected are stored`, async t => {
    const options = { 'log.dir.io.mode': 'queued' }
    await using kafka = await startBroker({ topics: ['unused', 'large'], options, ...security })

    await t.test('in a partition that is unused since the start', async () => {
      await kafka.produce('unused', 'old')
      await kafka.stop()
      await kafka.start()
      await sendAndDisconnect(await connect(kafka, protocol), 'unused', VALUES)
      await assertStored(kafka, 'unused', ['old', ...VALUES])
    })

    await t.test('if the first and the last batch are checked on a thread', async () => {
      const large = 'x'.repeat(5_000_000)
      const values = [large, ...VALUES, large]
      await sendAndDisconnect(await connect(kafka, protocol), 'large', values)
      await assertStored(kafka, 'large', values)
    })

    await t.test('if it exceeds its quota', async () => {
      const socket = await connect(kafka, protocol)
      const entity = [{ entityType: 'client-id', entityName: 'job' }]
      const ops = [{ key: 'producer_byte_rate', value: 1000, remove: false }]
      await ask(socket, frameOf(AlterClientQuotas, 1, { entries: [{ entity, ops }], validateOnly: false }))
      // Once the broker knows this later topic, it knows the quota too.
      await kafka.createTopics(['throttled'])
      // The quota is measured over ten seconds, so the first record exceeds it a little.
      const first = 'x'.repeat(10_200)
      const batch = batchOf([first], { timestamp: Date.now() })
      await ask(socket, frameOf(Produce, 9, produceRequest(batch, { topic: 'throttled', acks: 1 })))
      await sendAndDisconnect(socket, 'throttled', ['second', 'third'])
      await assertStored(kafka, 'throttled', [first, 'second', 'third'])
    })
  })

  test(`${protocol}: a job that has half-closed gets a response to each request`, async t => {
    await using kafka = await startBroker({ topics: ['t'], dataDirectory: scratchFolder(t), ...security })
    const write = frameOf(Produce, 9, produceRequest(batchOf(['a'], { timestamp: Date.now() }), { acks: -1 }))
    const topics = [{ name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
    const create = frameOf(CreateTopics, 5, { topics, timeoutMs: 10_000, validateOnly: false })
    for (const requests of [Array<Buffer>(200).fill(write), [create]]) {
      const socket = await connect(kafka, protocol)
      const responses = new FrameCounter()
      socket.on('data', (bytes: Buffer) => responses.add(bytes, 0, bytes.length)).end(Buffer.concat(requests))
      await once(socket, 'close')
      assert.deepEqual([responses.begun, responses.isBetweenFrames], [requests.length, true])
    }
  })
}
