import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import type { TestNode } from '../../harness/node.js'
import { atEnd } from '../../support/system/at-end.js'
import type { BystanderPlan, Disturbance, Waits } from './bystander-thread.js'
import { SETTLE_MS, type SlowCluster } from './cluster.js'
import { watchMetadataLog } from './metadata-log.js'
import type { Run } from './report.js'
import { createTopic } from './topics.js'

const TOPIC = 'bystanders'
/** How much longer than in a calm period other clients may wait. */
const WAIT_MS_MAX = 250
/** An election that a case has caused may be in the metadata log only a moment after its end. */
const AFTERMATH_MS = 1500
/** The event loop may be seen in short waits for memory or locks, which are not worth a note. */
const BLOCKED_MS_NOTED = 50

export interface Observation {
  /** The node that suffers. */
  readonly victim: TestNode
  /** The node of the other clients. Default: the victim. */
  readonly serving?: TestNode
  /** The victim loses its only disk. So it may be fenced, and be replaced as the quorum leader. */
  readonly mayStepDown?: boolean
  /** The kinds of clients that need the disk, and so may wait for it. */
  readonly mayWait?: readonly string[]
  readonly oauth?: NonNullable<BystanderPlan['oauth']>
}

/** Gives each node a partition of the other clients and one of their groups to lead, in its first directory. */
export async function prepareBystanders(cluster: SlowCluster, replicationFactor = 3): Promise<void> {
  const replicas = cluster.nodes.map(node => cluster.replicasFrom(node, replicationFactor))
  await createTopic(cluster, { name: TOPIC, replicas })
  await createTopic(cluster, { name: '__consumer_offsets', replicas, configs: { 'cleanup.policy': 'compact' } })
}

/** Returns the id of a new group that the node coordinates. */
function groupOn({ client }: SlowCluster, node: TestNode): Promise<string> {
  return client.until(`a group on node ${node.id}`, SETTLE_MS, async () => {
    const key = `group-${randomBytes(6).toString('hex')}`
    return (await client.ask(FindCoordinator, 3, { key })).nodeId === node.id ? key : null
  })
}

/**
 * Runs the body after a calm period, while six other clients each send 20 small requests per second. Adds to the run how
 * long they waited, who was fenced, and whether there was an election.
 */
export async function observe(cluster: SlowCluster, run: Run, what: Observation, body: () => Promise<void>) {
  const { victim, serving = victim, mayStepDown = false, oauth } = what
  const workerData: BystanderPlan = {
    address: serving.address,
    topic: TOPIC,
    partition: serving.id - 1,
    groupId: await groupOn(cluster, serving),
    pid: victim.program.pid,
    ...(oauth !== undefined && { oauth }),
  }
  const thread = new Worker(new URL('./bystander-thread.js', import.meta.url), { workerData })
  await using _thread = atEnd(() => thread.terminate())
  const [calm] = (await once(thread, 'message')) as [Waits]
  const leadsQuorum = (await cluster.quorumLeader()) === victim
  run.figure('node', `${victim.id}${leadsQuorum ? ' (quorum leader)' : ''}`)
  const unrest = watchMetadataLog(cluster.after(victim))
  await body()
  await pause(AFTERMATH_MS)
  thread.postMessage('stop')
  const [disturbance] = (await once(thread, 'message')) as [Disturbance]
  const waits = Object.entries(disturbance.waits).filter(([kind]) => !what.mayWait?.includes(kind))
  judgeWaits(run, calm, { ...disturbance, waits: Object.fromEntries(waits) })
  const { fenced, elections } = unrest()
  run.figure('fenced', fenced.join() || 'none')
  run.figure('elections', elections)
  for (const id of fenced) if (!mayStepDown || id !== victim.id) run.missed(`broker ${id} was fenced`)
  if (elections > (mayStepDown && leadsQuorum ? 1 : 0)) run.missed(`the quorum elected ${elections} new leaders`)
}

function judgeWaits(run: Run, calm: Waits, { waits, begins, errors, blockedMs, places }: Disturbance): void {
  const [longestKind, longestMs] = Object.entries(waits).sort(([, a], [, b]) => b - a)[0]!
  run.figure('calm ms', Math.max(...Object.values(calm)))
  run.figure('longest wait ms', longestMs)
  run.figure('of', longestKind)
  run.figure('loop on disk ms', blockedMs)
  const late = Object.entries(waits)
    .filter(([kind, ms]) => ms > calm[kind]! + WAIT_MS_MAX)
    .map(([kind, ms]) => `${kind} ${ms} ms from ${begins[kind]} ms on${kind in errors ? ` (${errors[kind]})` : ''}`)
  if (late.length > 0) run.missed(`other clients waited: ${late.join(', ')}`)
  if (blockedMs >= BLOCKED_MS_NOTED) for (const place of places) run.note(`the event loop waited ${place}`)
}
