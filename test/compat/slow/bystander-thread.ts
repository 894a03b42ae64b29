/**
 * The other clients of a node, each with its own connection. They run on a thread, so that the large requests and
 * responses of a case do not delay their clocks. bystanders.ts starts it.
 */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import type { Peer } from '#src/peers/peer.js'
import { connectTo } from '../../support/cluster-client.js'
import { atEnd } from '../../support/system/at-end.js'
import { MainThreadWatch } from './main-thread.js'
import { batchOf, produce } from './topics.js'

export interface BystanderPlan {
  readonly address: string
  /** The node leads this partition, and coordinates this group. */
  readonly topic: string
  readonly partition: number
  readonly groupId: string
  /** The process whose main thread is watched. */
  readonly pid: number
  /** Adds two clients: one logs in with this token, and one creates topics. */
  readonly oauth?: { readonly address: string; readonly token: string }
}

/** The longest wait of each kind of client, ms. A request that fails is repeated, and the wait goes on. */
export type Waits = Readonly<Record<string, number>>

export interface Disturbance {
  readonly waits: Waits
  /** When each of these waits began, in ms since the end of the calm period. */
  readonly begins: Waits
  /** The last error of each kind of client. */
  readonly errors: Readonly<Record<string, string>>
  readonly blockedMs: number
  readonly places: readonly string[]
}

const INTERVAL_MS = 50
const CREATE_INTERVAL_MS = 500
const WARM_UP_MS = 1000
const CALM_MS = 2000

const { address, topic, partition, groupId, pid, oauth } = workerData as BystanderPlan
const member = { groupId, memberId: randomBytes(16).toString('base64url'), memberEpoch: 0 }
let lastOffset = -1

function succeed(errorCode: number | undefined): void {
  if (errorCode !== ErrorCode.NONE) throw new Error(`error ${errorCode}`)
}

const SMALL_REQUESTS: Record<string, (peer: Peer) => Promise<void>> = {
  Metadata: async peer => succeed((await peer.send(Metadata, 12, { topics: [{ name: topic }] })).topics[0]?.errorCode),
  Produce: async peer => {
    lastOffset = await produce(peer, topic, [partition], batchOf(1, 100))
  },
  Fetch: async peer => {
    const topics = [{ topic, partitions: [{ partition, fetchOffset: lastOffset, partitionMaxBytes: 1 << 20 }] }]
    const data = (await peer.send(Fetch, 11, { maxWaitMs: 500, minBytes: 1, topics })).responses[0]?.partitions[0]
    succeed(data?.errorCode)
    assert.ok(data?.records?.length, 'the response has no records')
  },
  ListOffsets: async peer => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: -1 }] }]
    succeed((await peer.send(ListOffsets, 5, { replicaId: -1, topics })).topics[0]?.partitions[0]?.errorCode)
  },
  Heartbeat: async peer => {
    const join = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [topic], topicPartitions: [] }
    const response = await peer.send(ConsumerGroupHeartbeat, 1, { ...member, ...(member.memberEpoch === 0 && join) })
    if (response.errorCode === ErrorCode.UNKNOWN_MEMBER_ID) member.memberEpoch = 0
    succeed(response.errorCode)
    member.memberEpoch = response.memberEpoch
  },
  OffsetCommit: async peer => {
    const partitions = [{ partitionIndex: partition, committedOffset: lastOffset, committedMetadata: null }]
    const topics = [{ name: topic, partitions }]
    const { memberId, memberEpoch: generationIdOrMemberEpoch } = member
    const response = await peer.send(OffsetCommit, 9, { groupId, memberId, generationIdOrMemberEpoch, topics })
    succeed(response.topics[0]?.partitions[0]?.errorCode)
  },
}

async function createTopic(peer: Peer): Promise<void> {
  const name = `created-${randomBytes(6).toString('hex')}`
  const topics = [{ name, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }]
  succeed((await peer.send(CreateTopics, 5, { topics, timeoutMs: 60_000 })).topics[0]?.errorCode)
}

async function logIn(peer: Peer): Promise<void> {
  using _peer = atEnd(() => peer.close())
  succeed((await peer.send(SaslHandshake, 1, { mechanism: 'OAUTHBEARER' })).errorCode)
  const authBytes = Buffer.from(`n,,\x01auth=Bearer ${oauth!.token}\x01\x01`)
  const response = await peer.send(SaslAuthenticate, 1, { authBytes })
  succeed(response.errorCode)
  assert.equal(response.authBytes.length, 0, 'the token was refused')
}

const errors: Record<string, string> = {}
const waitingSince = new Map<string, number>()
let waits: Record<string, number> = {}
const begins: Record<string, number> = {}
let calmUntil = 0

function noteWait(kind: string): void {
  const since = waitingSince.get(kind)!
  const waitMs = Math.round(performance.now() - since)
  if (waitMs <= (waits[kind] ?? -1)) return
  waits[kind] = waitMs
  begins[kind] = Math.round(since - calmUntil)
}

/** Returns the waits since the last call, including those that have not ended. */
function takeWaits(): Waits {
  for (const kind of waitingSince.keys()) noteWait(kind)
  const taken = waits
  waits = {}
  return taken
}

/** Starts a client, and resolves when it has been served once. */
function startClient(kind: string, send: (peer: Peer) => Promise<void>, to = address, intervalMs = INTERVAL_MS) {
  const repeat = async (served: () => void) => {
    let peer: Peer | null = null
    for (;;) {
      const begun = performance.now()
      if (!waitingSince.has(kind)) waitingSince.set(kind, begun)
      try {
        if (peer === null || peer.isClosed) peer = await connectTo(to)
        await send(peer)
        noteWait(kind)
        waitingSince.delete(kind)
        served()
      } catch (error) {
        errors[kind] = (error as Error).message
      }
      await pause(Math.max(0, begun + intervalMs - performance.now()))
    }
  }
  return new Promise<void>(resolve => void repeat(resolve))
}

const late = setTimeout(() => assert.fail(`other clients are not served: ${JSON.stringify(errors)}`), 60_000)
for (const [kind, send] of Object.entries(SMALL_REQUESTS)) await startClient(kind, send)
if (oauth !== undefined) {
  await startClient('login', logIn, oauth.address)
  await startClient('CreateTopics', createTopic, address, CREATE_INTERVAL_MS)
}
clearTimeout(late)
await pause(WARM_UP_MS)
takeWaits()
await pause(CALM_MS)
parentPort!.postMessage(takeWaits())
calmUntil = performance.now()

for (const kind of Object.keys(errors)) delete errors[kind]
const watch = new MainThreadWatch(pid)
await once(parentPort!, 'message')
parentPort!.postMessage({ waits: takeWaits(), begins, errors, ...watch.stop() } satisfies Disturbance)
