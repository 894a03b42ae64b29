/** Wall clocks that are wrong by a year, differ a little, or jump together. */
import assert from 'node:assert/strict'
import { errorName } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { connectTo } from '../../support/cluster-client.js'
import { committedOffset } from '../../support/transactional-producer.js'
import { commitOffset, consume, newRecord, OFFSETS, produce, untilRetentionCheck } from './client.js'
import { type Cluster, HEALTHY, IDS, VICTIM } from './cluster.js'
import { checkBatches, readSegments } from './disk.js'
import { SMALL_SEGMENTS, TopicLedger, untilAllPass } from './ledger.js'

const HOUR_MS = 3_600_000
const YEAR_MS = 365 * 86_400_000

export function jumpAhead(cluster: Cluster): Promise<void> {
  return surviveClock(cluster, 'jump', () => cluster.shiftClock(YEAR_MS))
}

export function startAhead(cluster: Cluster): Promise<void> {
  return surviveClock(cluster, 'start', async () => {
    await cluster.site.stop(VICTIM)
    await cluster.shiftClock(YEAR_MS)
    await cluster.site.start(VICTIM)
  })
}

/**
 * Runs a scenario in which `shift` sets the victim's clock wrong. The victim leads one topic and `__consumer_offsets`,
 * and follows another topic.
 */
async function surviveClock(cluster: Cluster, name: string, shift: () => Promise<void>): Promise<void> {
  const [led, followed] = [new TopicLedger(cluster, `${name}-led`), new TopicLedger(cluster, `${name}-followed`)]
  await cluster.createTopics([led.topic], VICTIM, SMALL_SEGMENTS)
  await cluster.createTopics([followed.topic], HEALTHY, SMALL_SEGMENTS)
  await Promise.all([led.write(2000), followed.write(2000), commitOffset(cluster, name, led.topic, 1234)])
  await cluster.lead([OFFSETS], VICTIM)
  const known = cluster.site.node(VICTIM).output.length

  try {
    await shift()
    await cluster.lead([led.topic, OFFSETS], VICTIM)
    // Wait for three retention checks on a healthy node, to give the victim time for its own. We cannot observe the
    // victim's checks directly, because they should delete nothing.
    for (let count = 0; count < 3; count++) await untilRetentionCheck(cluster, HEALTHY)
    await untilAllPass(cluster, [
      () => led.checkDisks(),
      () => followed.checkDisks(),
      () =>
        assert(/the clock of this node disagrees/.test(JSON.stringify(cluster.warnings(VICTIM, known))), 'no alert'),
    ])
  } finally {
    await cluster.shiftClock(0)
  }

  await cluster.lead([followed.topic], VICTIM)
  await untilRetentionCheck(cluster)
  await Promise.all([led.untilIntact(), followed.untilIntact()])
  assert.equal(await committedOffset(cluster.addresses, name, led.topic, 0), 1234)
}

/** Two brokers start with clocks that are 90 s apart, and the third stays down. */
export async function driftApart(cluster: Cluster): Promise<void> {
  const [expired, compacted] = ['apart-expired', 'apart-compacted']
  const monthAgo = Date.now() - 30 * 24 * HOUR_MS
  await cluster.createTopics([expired], VICTIM, {})
  await cluster.createTopics([compacted], VICTIM, { 'cleanup.policy': 'compact', 'segment.ms': HOUR_MS })
  // The third node leaves first, so that no partition waits for it as its last leader.
  await cluster.site.stop(IDS[2]!)
  await cluster.site.stop(VICTIM, HEALTHY)
  try {
    await cluster.shiftClock(90_000)
    await cluster.site.start(VICTIM, HEALTHY)
    await produce(cluster, expired, [[newRecord(null, 'old', monthAgo)]])
    const old = ['replaced', 'kept'].map(value => newRecord('key', value, monthAgo))
    await produce(cluster, compacted, [old, [newRecord('other', 'active')]])
    const expectValues = async (topic: string, expected: readonly string[]): Promise<void> => {
      for (const address of cluster.addresses()) {
        const values = (await consume(address, topic)).map(({ value }) => String(value))
        assert.deepEqual(values, expected, `${topic} has the values ${values}`)
      }
    }
    await untilAllPass(cluster, [() => expectValues(expired, []), () => expectValues(compacted, ['kept', 'active'])])
  } finally {
    await cluster.shiftClock(0)
    await cluster.site.start(...IDS.filter(id => !cluster.site.node(id).isRunning))
  }
}

/** All wall clocks jump eight hours ahead, and the monotonic clocks do not. The clocks stay there. */
export async function sleepTogether(cluster: Cluster): Promise<void> {
  const names = ['sleep-created', 'sleep-appended']
  const sleepMs = 8 * HOUR_MS
  await cluster.createTopics([names[0]!], VICTIM, {})
  await cluster.createTopics([names[1]!], VICTIM, { 'message.timestamp.type': 'LogAppendTime' })
  const peer = await connectTo(cluster.site.node(VICTIM).address)
  const others = cluster.site.nodes.filter(({ id }) => id !== VICTIM)
  try {
    // The leader wakes first, so that it gets the records before it can compare its clock.
    for (const { id } of others) await cluster.shiftClock(sleepMs, id)
    for (const node of others) node.signal('SIGSTOP')
    await cluster.shiftClock(sleepMs)
    const wokeMs = Date.now() + sleepMs
    const records = buildBatch({ records: [newRecord(null, 'awake', wokeMs)] })
    const topicData = names.map(name => ({ name, partitionData: [{ index: 0, records }] }))
    const wakeOthers = async (): Promise<void> => {
      await cluster.eventually(() => assert.equal(checkBatches(readSegments(cluster.folder(names[1]!))).length, 1))
      for (const node of others) node.signal('SIGCONT')
    }
    const request = { acks: 1, timeoutMs: 30_000, topicData }
    const [{ responses }] = await Promise.all([peer.send(Produce, 11, request), wakeOthers()])
    const [created, appended] = names.map(name => responses.find(one => one.name === name)!.partitionResponses[0]!)
    assert.deepEqual(
      { error: errorName(created!.errorCode), isAppendTimeCurrent: appended!.logAppendTimeMs >= wokeMs },
      { error: 'NONE', isAppendTimeCurrent: true },
    )
  } finally {
    for (const node of others) node.signal('SIGCONT')
    peer.close()
  }
}
