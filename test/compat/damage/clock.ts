/** The wall clock of one node is wrong by a year. */
import assert from 'node:assert/strict'
import { committedOffset } from '../../support/transactional-producer.js'
import { commitOffset, OFFSETS, untilRetentionCheck } from './client.js'
import { type Cluster, HEALTHY, VICTIM } from './cluster.js'
import { Ledger, SMALL_SEGMENTS, untilAllPass } from './ledger.js'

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
  const [led, followed] = [new Ledger(cluster, `${name}-led`), new Ledger(cluster, `${name}-followed`)]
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
