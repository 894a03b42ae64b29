import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Peer } from '#src/peers/peer.js'
import { fetchPartition, produceBatch } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'

const CONNECTIONS = 10
const PAUSE_MS = 10
const RETRIABLE: readonly number[] = [
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
]
const RETRIES_MAX = 10_000

const connect = (port: number) => connectTo(`localhost:${port}`, { clientId: 'memory' })

/** Does something for each group, on several connections at a time. */
async function forEachGroup(port: number, groups: number, body: (peer: Peer, group: number) => Promise<void>) {
  let next = 0
  const work = async () => {
    const peer = await connect(port)
    while (next < groups) await body(peer, next++)
    peer.close()
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, work))
}

const groupId = (group: number): string => `group-${group}`
const offsetOf = (group: number, partition: number): number => 1_000_000 * group + partition

/** Commits an offset for each partition of a topic, for each group. */
export async function commitOffsets(port: number, topic: string, groups: number, partitions: number): Promise<void> {
  await untilCoordinated(port)
  await forEachGroup(port, groups, async (peer, group) => {
    assert.equal(await commit(peer, topic, group, partitions), ErrorCode.NONE, groupId(group))
  })
}

/** Commits offsets for new groups until one is refused while `isFull` holds. Returns the number of accepted groups. */
export async function fillWithOffsets(
  port: number,
  topic: string,
  partitions: number,
  isFull: () => boolean,
): Promise<number> {
  await untilCoordinated(port)
  const peer = await connect(port)
  let groups = 0
  let retries = 0
  for (;;) {
    const errorCode = await commit(peer, topic, groups, partitions)
    if (errorCode === ErrorCode.NONE) groups++
    else if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE && isFull()) break
    else assert.ok(RETRIABLE.includes(errorCode) && ++retries < RETRIES_MAX, `${groupId(groups)}: error ${errorCode}`)
  }
  peer.close()
  return groups
}

/** Returns the first error of a group's commit, or NONE. */
async function commit(peer: Peer, topic: string, group: number, partitions: number): Promise<number> {
  const response = await peer.send(OffsetCommit, 8, {
    groupId: groupId(group),
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    topics: [
      {
        name: topic,
        partitions: Array.from({ length: partitions }, (_, partitionIndex) => ({
          partitionIndex,
          committedOffset: offsetOf(group, partitionIndex),
          committedLeaderEpoch: -1,
          committedMetadata: '',
        })),
      },
    ],
  })
  return response.topics[0]!.partitions.find(({ errorCode }) => errorCode !== 0)?.errorCode ?? ErrorCode.NONE
}

/** The topic of the offsets is created when somebody asks for it, and loaded. */
async function untilCoordinated(port: number): Promise<void> {
  const peer = await connect(port)
  await eventually(async () => {
    const keys = Array.from({ length: 1000 }, (_, group) => groupId(group))
    const { coordinators } = await peer.send(FindCoordinator, 4, { keyType: 0, coordinatorKeys: keys })
    assert.ok(coordinators.every(({ errorCode }) => errorCode === 0))
  }, 60_000)
  peer.close()
}

export async function expectOffsets(port: number, topic: string, groups: number, partitions: number): Promise<void> {
  await untilCoordinated(port)
  await forEachGroup(port, groups, (peer, group) =>
    eventually(async () => {
      const asked = { groupId: groupId(group), topics: null, memberId: null, memberEpoch: -1 }
      const response = await peer.send(OffsetFetch, 8, { groups: [asked], requireStable: false })
      const [{ errorCode, topics }] = response.groups as [(typeof response.groups)[number]]
      assert.equal(errorCode, 0, groupId(group))
      const found = topics.find(({ name }) => name === topic)?.partitions ?? []
      assert.equal(found.length, partitions, groupId(group))
      for (const { partitionIndex, committedOffset } of found) {
        assert.equal(committedOffset, offsetOf(group, partitionIndex), groupId(group))
      }
    }, 60_000),
  )
}

export interface SteadyClient {
  /** Ends it; throws if a request failed. */
  stop(): Promise<{ readonly records: number; readonly longestPauseMs: number }>
}

/** A client that writes a record and reads it again, over and over. */
export async function startSteadyClient(port: number, topic: string): Promise<SteadyClient> {
  const peer = await connect(port)
  let isStopped = false
  let records = 0
  let longestPauseMs = 0
  const work = async () => {
    while (!isStopped) {
      const startedAt = performance.now()
      await writeAndRead(peer, topic, `steady ${records}`)
      records++
      longestPauseMs = Math.max(longestPauseMs, performance.now() - startedAt)
      await new Promise(resolve => setTimeout(resolve, PAUSE_MS))
    }
    peer.close()
  }
  const end = work()
  // What fails is reported by `stop`.
  end.catch(() => {})
  return {
    stop: async () => {
      isStopped = true
      await end
      return { records, longestPauseMs }
    },
  }
}

async function writeAndRead(peer: Peer, topic: string, text: string): Promise<void> {
  const records = buildBatch({
    records: [{ timestamp: Date.now(), key: null, value: Buffer.from(text), headers: [] }],
    compression: 'none',
  })
  const { errorCode, baseOffset } = await produceBatch(peer, [topic, 0], records)
  assert.equal(errorCode, 0)
  const found = await fetchPartition(peer, [topic, 0], baseOffset, { maxWaitMs: 1000, maxBytes: 1_000_000 })
  assert.ok(found.errorCode === 0 && Buffer.from(found.records!).includes(text), 'a record that was written is read')
}
