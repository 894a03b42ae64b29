import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { check } from '../../harness/checks.js'
import type { TestNode } from '../../harness/node.js'
import { eventually } from '../../support/wait.js'
import type { Checks } from './checks.js'
import { kcat, type MixedCluster, SETTLE_MS } from './mixed-cluster.js'
import { moveQuorumLeader } from './quorum.js'

/** A frozen follower must continue before its session times out, ms. */
const FROZEN_MS_MAX = 3000

/**
 * A leader appends records that its follower of the other kind does not get, and is killed. The follower becomes leader
 * and appends other records at the same offsets. When the old leader returns, it must truncate its own records.
 */
export async function divergenceChecks(checks: Checks): Promise<void> {
  const { cluster } = checks
  // Do not freeze the leader of the quorum, because that would start an election.
  const leader = await moveQuorumLeader(cluster, one => pairOf(cluster, one) !== null)
  const { kafka, ottla } = pairOf(cluster, leader)!
  for (const [old, next] of [[kafka, ottla] as const, [ottla, kafka] as const]) {
    const name = `${old.name} is killed with records of its own, and takes those of ${next.name} instead`
    await check(checks, name, () => diverge(checks, old, next))
  }
}

/** Returns a broker of each kind other than the given node. */
function pairOf(cluster: MixedCluster, without: TestNode): { kafka: TestNode; ottla: TestNode } | null {
  const choices = cluster.brokers.filter(({ id }) => id !== without.id)
  const kafka = choices.find(({ kind }) => kind === 'kafka')
  const ottla = choices.find(({ kind }) => kind === 'ottla')
  return kafka === undefined || ottla === undefined ? null : { kafka, ottla }
}

async function diverge({ cluster, tools }: Checks, old: TestNode, next: TestNode): Promise<void> {
  const topic = `diverged-${old.id}-${next.id}`
  const assignment = ['--replica-assignment', `${old.id}:${next.id}`]
  const create = ['--create', '--topic', topic, ...assignment, '--config', 'min.insync.replicas=1']
  await tools().succeed('topics', create)
  await cluster.untilInSync([topic], 2)
  const write = async (through: TestNode, acks: string, text: string, count: number) => {
    const lines = Array.from({ length: count }, (_, i) => `${text} ${i}`)
    const flags = [`acks=${acks}`, 'linger.ms=0', 'max.in.flight=1'].flatMap(setting => ['-X', setting])
    await kcat(['-b', through.address, '-P', '-t', topic, ...flags], lines.join('\n'))
    return lines
  }
  // Metadata may name a broker that does not lead yet. librdkafka would repeat the refused batch after the next one,
  // even with one request in flight. Only a leader tells the end offset.
  const untilServing = ({ address }: TestNode) =>
    eventually(
      async () => assert.match(await kcat(['-b', address, '-Q', '-t', `${topic}:0:-1`]), /offset \d/),
      SETTLE_MS,
    )
  await untilServing(old)
  const both = await write(old, 'all', 'both have', 20)
  const frozenAt = Date.now()
  next.freeze()
  // Otherwise the leader would respond with these records to a waiting fetch of the frozen follower.
  await pause(600)
  await write(old, '1', 'one alone has', 30)
  await old.kill()
  next.thaw()
  assert.ok(Date.now() - frozenAt < FROZEN_MS_MAX, 'this machine is too slow to freeze a node only for a moment')
  await eventually(
    async () => assert.equal((await cluster.partitions(topic, next.address))[0]?.leader, next.id),
    SETTLE_MS,
  )
  await untilServing(next)
  const others = await write(next, '1', 'the other has', 10)
  await old.start()
  await cluster.untilInSync([topic], 2)
  const read = async () => (await kcat(['-b', next.address, '-C', '-t', topic, '-e', '-q'])).trimEnd().split('\n')
  const expected = [...both, ...others]
  const found = await read()
  // The follower may have received records before it was frozen.
  const own = found.filter(line => !line.startsWith('one alone'))
  assert.deepEqual(own, expected)
  assert.ok(found.length < both.length + 30 + others.length, 'the follower had all records of its leader')
  await tools().succeed('leader-election', ['--election-type', 'preferred', '--topic', topic, '--partition', '0'])
  await eventually(async () => assert.equal((await cluster.partitions(topic))[0]?.leader, old.id), SETTLE_MS)
  assert.deepEqual(await read(), found)
}
