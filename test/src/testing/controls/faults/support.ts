import type { TestContext } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { EmbeddedBroker } from '#src/index.js'
import type { Peer } from '#src/peers/peer.js'
import { plainClient } from '#src/security/sasl/plain.js'
import { clientTls, peerFor } from '../../../../support/cluster-client.js'

export const SECURED = { tls: true, users: { alice: 'open sesame' } }

/** Connects to a node; with `ca`, as the user of SECURED. */
export async function connect(
  t: TestContext,
  { bootstrapServers, ca = '' }: { bootstrapServers: string; ca?: string },
  clientId = 'test',
) {
  const tls = ca === '' ? null : await clientTls(ca)
  const security = { tls, mechanism: tls && plainClient('alice', SECURED.users.alice) }
  return peerFor(t, bootstrapServers, { clientId, security, requestTimeoutMs: 30_000 })
}

/** One record for each of these partitions of the topic 'a'. */
export function produceRequest(value: string, partitions = [0], acks = -1) {
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.from(value) }] })
  const partitionData = partitions.map(index => ({ index, records }))
  return { transactionalId: null, acks, timeoutMs: 30_000, topicData: [{ name: 'a', partitionData }] }
}

/** Returns the name of the error. */
export async function produce(peer: Peer, value: string): Promise<string> {
  return errorName((await peer.send(Produce, 9, produceRequest(value))).responses[0]!.partitionResponses[0]!.errorCode)
}

export function fetchRequest(indexes: readonly number[]) {
  const partitions = indexes.map(partition => ({ partition, fetchOffset: 0, partitionMaxBytes: 1_000_000 }))
  return { maxWaitMs: 0, minBytes: 1, topics: indexes.length === 0 ? [] : [{ topic: 'a', partitions }] }
}

export function fetchFrom(peer: Peer, indexes: readonly number[], fields = {}) {
  return peer.send(Fetch, 12, { ...fetchRequest(indexes), ...fields })
}

export async function valuesOf(kafka: Pick<EmbeddedBroker, 'records'>, partition = 0) {
  return (await kafka.records('a', { partition })).map(({ value }) => value)
}
