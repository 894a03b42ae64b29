/** A leader stands still for longer than its session, while clients write to it with acks=1. */

import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { buildBatch } from '#protocol/records/build.js'
import { ClusterClient } from '../../chaos/cluster-client.js'
import type { TestNode } from '../../harness/node.js'
import { produceBatch } from '../../support/clients/partition-requests.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import { type ClusterPlan, SETTLE_MS, SlowCluster } from './cluster.js'
import type { Case, Run } from './report.js'
import { batchOf, createTopic, produce, range, readKeys } from './topics.js'

const TOPIC = 'frozen'
const FREEZE_MS = 11_000
const CONNECTIONS = 4
const INTERVAL_MS = 20

interface Freezer {
  readonly plan: ClusterPlan
  /** Whether it can stop the node between its check and its `write` to the socket, which no program can prevent. */
  readonly stopsAnywhere: boolean
  freeze(node: TestNode, cluster: SlowCluster): unknown
  thaw(node: TestNode, cluster: SlowCluster): unknown
}

interface Outcome {
  readonly key: string
  readonly sentAt: number
  readonly answeredAt: number
  readonly errorCode: number
  readonly baseOffset: number
}

/** Sends one record after the other to the node's partition, without waiting for responses and without retries. */
async function write({ id, address }: TestNode, outcomes: Outcome[], signal: AbortSignal): Promise<void> {
  const client = new ClusterClient({ name: 'frozen', addresses: [address], requestTimeoutMs: SETTLE_MS })
  const peer = await client.peer(address)
  const send = async (): Promise<void> => {
    const key = crypto.randomUUID()
    const records = buildBatch({ records: [{ key: Buffer.from(key), value: null, timestamp: Date.now() }] })
    const sentAt = performance.now()
    const response = await produceBatch(peer, [TOPIC, id - 1], records, { acks: 1 })
    outcomes.push({ ...response, key, sentAt, answeredAt: performance.now() })
  }
  const sending: Promise<unknown>[] = []
  for (; !signal.aborted; await pause(INTERVAL_MS)) sending.push(send().catch(error => error))
  const failure = (await Promise.all(sending)).find(error => error !== undefined)
  client.close()
  if (failure !== undefined) throw failure
}

async function freezeOnce(cluster: SlowCluster, freezer: Freezer, victim: TestNode, run: Run): Promise<void> {
  const partition = victim.id - 1
  const outcomes: Outcome[] = []
  const stop = new AbortController()
  const writing = Promise.all(range(CONNECTIONS).map(() => write(victim, outcomes, stop.signal)))
  const untilAcknowledged = (count: number) => {
    const from = outcomes.length
    const isAcknowledged = ({ errorCode }: Outcome) => errorCode === ErrorCode.NONE
    return eventually(async () => assert.ok(outcomes.slice(from).filter(isAcknowledged).length >= count), SETTLE_MS)
  }
  let frozenAt: number
  let thawedAt: number
  try {
    await untilAcknowledged(200)
    await freezer.freeze(victim, cluster)
    frozenAt = performance.now()
    await pause(FREEZE_MS)
    await eventually(async () => {
      const { topics } = await askAddress(cluster.after(victim).address, Metadata, { topics: [{ name: TOPIC }] })
      assert.ok(
        topics[0]!.partitions.every(({ leaderId }) => leaderId !== victim.id),
        'the frozen node still leads',
      )
    }, SETTLE_MS)
    thawedAt = performance.now()
    await freezer.thaw(victim, cluster)
    await cluster.settle()
    await untilAcknowledged(1)
  } finally {
    stop.abort()
    await writing
  }
  // A record with acks=all makes all earlier ones readable.
  await produce(await cluster.client.peer(victim.address), TOPIC, [partition], batchOf(1, 1))
  const keys = await eventually(() => readKeys(cluster, TOPIC, partition), SETTLE_MS)
  const late = outcomes.filter(one => one.answeredAt > thawedAt && (!freezer.stopsAnywhere || one.sentAt > frozenAt))
  const waiting = late.filter(({ sentAt }) => sentAt < thawedAt)
  const lost = late.filter(({ errorCode, baseOffset, key }) => errorCode === ErrorCode.NONE && keys[baseOffset] !== key)
  run.figure('waited for the thaw', waiting.length)
  run.figure('answered after ms', Math.max(0, ...waiting.map(({ answeredAt }) => answeredAt - thawedAt)))
  run.figure('timed out', outcomes.filter(({ errorCode }) => errorCode === ErrorCode.REQUEST_TIMED_OUT).length)
  run.figure('lost', lost.length)
  assert.equal(lost.length, 0, `${lost.length} records were acknowledged after the thaw, and are lost`)
  const refused = outcomes.filter(({ errorCode }) => errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.ok(!refused.some(({ key }) => keys.includes(key)), 'a record that got NOT_LEADER_OR_FOLLOWER is in the log')
}

function freezes(freezer: Freezer): Case['run'] {
  return (subject, runs, report) =>
    SlowCluster.run(subject, freezer.plan, async cluster => {
      await createTopic(cluster, { name: TOPIC, replicas: cluster.nodes.map(node => cluster.replicasFrom(node)) })
      for (const index of range(runs)) {
        const victim = cluster.after(await cluster.quorumLeader(), index % 2)
        await report.measure(run => freezeOnce(cluster, freezer, victim, run))
      }
    })
}

export const frozenFileSystem: Case = {
  name: 'fsfreeze',
  about: 'the file system of a leader is frozen for 11 s, on the quorum leader and then on another node',
  runs: 2,
  run: freezes({
    plan: { name: 'fsfreeze', directories: ['slow'] },
    stopsAnywhere: false,
    freeze: (node, cluster) => cluster.diskOf(node).freeze(),
    thaw: (node, cluster) => cluster.diskOf(node).thaw(),
  }),
}

export const stoppedProcess: Case = {
  name: 'sigstop',
  about: 'the process of a leader is stopped for 11 s, on the quorum leader and then on another node',
  runs: 2,
  run: freezes({
    plan: { name: 'sigstop', directories: ['fast'] },
    stopsAnywhere: true,
    freeze: node => node.freeze(),
    thaw: node => node.thaw(),
  }),
}
