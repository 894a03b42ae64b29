/** Connections to a broker on this machine, and the requests that prepare a measurement. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { type NamedTopic, times } from '../../compat/assignors/cases.js'
import { connectTo } from '../../support/cluster-client.js'
import type { Running } from '../brokers.js'

export const TIMEOUT_MS = 120_000
const RECORD_BYTES = 100
const NOT_YET: readonly number[] = [
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
]

interface Outcome {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

export function check<T extends Outcome>(what: string, outcome: T): T {
  if (outcome.errorCode !== ErrorCode.NONE)
    throw new Error(`${what}: error ${outcome.errorCode} ${outcome.errorMessage ?? ''}`)
  return outcome
}

/** Repeats a request while its topic or coordinator is not ready. */
export async function whenReady(what: string, send: () => Promise<Outcome>): Promise<void> {
  for (const deadline = performance.now() + TIMEOUT_MS; ; await sleep(100)) {
    const outcome = await send()
    if (!NOT_YET.includes(outcome.errorCode) || performance.now() > deadline) return void check(what, outcome)
  }
}

export function connect({ kind }: Running): Promise<Peer> {
  return connectTo(kind.port, { clientId: 'bench', connectTimeoutMs: TIMEOUT_MS, requestTimeoutMs: TIMEOUT_MS })
}

/** Each connection has had a response, so the broker has accepted it. */
export async function connectToCoordinator(broker: Running, groupId: string, count: number): Promise<Peer[]> {
  const peers: Peer[] = []
  while (peers.length < count) {
    const peer = await connect(broker)
    await whenReady('FindCoordinator', () => peer.send(FindCoordinator, 3, { key: groupId }))
    peers.push(peer)
  }
  await whenReady('OffsetFetch', () => peers[0]!.send(OffsetFetch, 7, { groupId, topics: [] }))
  return peers
}

export async function createTopic(
  broker: Running,
  name: string,
  partitionCount: number,
  { batches, recordsPerBatch } = { batches: 1, recordsPerBatch: 1 },
): Promise<NamedTopic> {
  const peer = await connect(broker)
  const topics = [{ name, numPartitions: partitionCount, replicationFactor: 1, assignments: [], configs: [] }]
  const created = await peer.send(CreateTopics, 7, { topics, timeoutMs: TIMEOUT_MS })
  const { topicId } = check('CreateTopics', created.topics[0]!)
  const record = { timestamp: Date.now(), key: null, value: Buffer.alloc(RECORD_BYTES, 'x') }
  const records = buildBatch({ records: times(recordsPerBatch, () => record) })
  for (let batch = 0; batch < batches; batch++) {
    let missing = times(partitionCount, Number)
    await whenReady('Produce', async () => {
      const topicData = [{ name, partitionData: missing.map(index => ({ index, records })) }]
      const { responses } = await peer.send(Produce, 11, {
        transactionalId: null,
        acks: 1,
        timeoutMs: TIMEOUT_MS,
        topicData,
      })
      const failed = responses[0]!.partitionResponses.filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
      missing = failed.map(({ index }) => index)
      return failed[0] ?? { errorCode: ErrorCode.NONE }
    })
  }
  peer.close()
  return { name, id: topicId, partitionCount }
}
