import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { closing } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { connect, metadataOf } from './producer.js'

const PRODUCE_VERSION = 8
const ELECT_LEADERS_VERSION = 2
const PREFERRED = 0
const ALL = -1
/** A cluster with thousands of partitions responds slowly while it is busy. */
const REQUEST_MS_MAX = 60_000
const PRODUCE_MS_MAX = 1000
const POLL_MS = 20
const PROGRESS_MS = 5000

const clock = createNodeClock()

/** A partition in the metadata of a node. */
export interface PartitionState {
  readonly topic: string
  readonly index: number
  /** -1: no leader. */
  readonly leaderId: number
  readonly errorCode: number
  /** The preferred leader first. */
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

/** Prints progress every few seconds. */
function progress(): (line: () => string) => void {
  let printedAt = clock.now()
  return line => {
    if (clock.now() - printedAt < PROGRESS_MS) return
    printedAt = clock.now()
    console.error(`  ${line()}`)
  }
}

/** Connects, and tries again for a minute. */
export function reach(port: number, requestMsMax = REQUEST_MS_MAX): Promise<Peer> {
  return eventually(() => connect(port, requestMsMax), REQUEST_MS_MAX, POLL_MS)
}

/** Returns the partitions of the named topics, or of all topics, from the metadata of the node. */
export async function partitionsOf(peer: Peer, topics: readonly string[] | null = null): Promise<PartitionState[]> {
  const response = await metadataOf(peer, topics)
  return response.topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex: index, leaderId, errorCode, replicaNodes: replicas, isrNodes: isr }) => ({
      topic: name ?? '',
      index,
      leaderId,
      errorCode,
      replicas,
      isr,
    })),
  )
}

/** Requests metadata until `isDone` is true for all partitions of the topics. Rejects after `limitMs`. */
export async function untilAll(
  port: number,
  topics: readonly string[],
  isDone: (partition: PartitionState) => boolean,
  { what, limitMs }: { readonly what: string; readonly limitMs: number },
): Promise<void> {
  const deadline = clock.now() + limitMs
  const tell = progress()
  using peer = closing(await reach(port))
  let open = [...topics]
  for (;;) {
    const partitions = await partitionsOf(peer, open)
    const waiting = partitions.filter(partition => !isDone(partition))
    // A topic that the node does not know yet has no partitions.
    const known = new Set(partitions.map(({ topic }) => topic))
    const unfinished = new Set(waiting.map(({ topic }) => topic))
    open = open.filter(topic => unfinished.has(topic) || !known.has(topic))
    if (open.length === 0) return
    const left = `${waiting.length} partitions of ${open.length} topics are not ${what} at port ${port}`
    if (clock.now() > deadline) throw new Error(`after ${limitMs / 1000} s ${left}`)
    tell(() => left)
    await pause(POLL_MS)
  }
}

/** Elects the preferred leader of every partition. */
export async function electPreferredLeaders(port: number, timeoutMs: number): Promise<void> {
  const peer = await reach(port, timeoutMs)
  const request = { electionType: PREFERRED, topicPartitions: null, timeoutMs }
  const { errorCode } = await peer.send(ElectLeaders, ELECT_LEADERS_VERSION, request)
  peer.close()
  if (errorCode !== ErrorCode.NONE) throw new Error(`preferred leaders cannot be elected: ${errorName(errorCode)}`)
}

const BATCH = buildBatch({
  records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(100, 'x'), headers: [] }],
})

/**
 * Writes a record with acks=all to each partition, and tries again where it fails. Asks the first port for metadata.
 * Rejects after `limitMs`.
 */
export async function writeToAll(
  ports: ReadonlyMap<number, number>,
  partitions: readonly Pick<PartitionState, 'topic' | 'index'>[],
  limitMs: number,
): Promise<void> {
  const deadline = clock.now() + limitMs
  const tell = progress()
  const peers = new Map<number, Peer>()
  try {
    for (const [node, port] of ports) peers.set(node, await reach(port))
    const [first] = peers.values()
    const keyOf = ({ topic, index }: Pick<PartitionState, 'topic' | 'index'>) => `${topic}-${index}`
    const open = new Set(partitions.map(keyOf))
    const topics = [...new Set(partitions.map(({ topic }) => topic))]
    for (;;) {
      const known = (await partitionsOf(first!, topics)).filter(partition => open.has(keyOf(partition)))
      await Promise.all(
        [...peers].map(async ([node, peer]) => {
          const led = known.filter(({ leaderId }) => leaderId === node)
          for (const partition of await write(peer, led)) open.delete(keyOf(partition))
        }),
      )
      if (open.size === 0) return
      if (clock.now() > deadline) throw new Error(`after ${limitMs / 1000} s ${open.size} partitions accept no records`)
      tell(() => `${open.size} of ${partitions.length} partitions have not accepted a record yet`)
      await pause(POLL_MS)
    }
  } finally {
    for (const peer of peers.values()) peer.close()
  }
}

/** Sends one request for all partitions. Returns those that accepted the record. */
async function write(
  peer: Peer,
  partitions: readonly PartitionState[],
): Promise<Pick<PartitionState, 'topic' | 'index'>[]> {
  if (partitions.length === 0) return []
  const response = await peer.send(Produce, PRODUCE_VERSION, {
    transactionalId: null,
    acks: ALL,
    timeoutMs: PRODUCE_MS_MAX,
    topicData: [...new Set(partitions.map(({ topic }) => topic))].map(name => ({
      name,
      partitionData: partitions.filter(({ topic }) => topic === name).map(({ index }) => ({ index, records: BATCH })),
    })),
  })
  return response.responses.flatMap(({ name, partitionResponses }) =>
    partitionResponses
      .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
      .map(({ index }) => ({ topic: name, index })),
  )
}
