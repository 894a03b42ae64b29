import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import type { ChaosEvent } from '../../chaos/history.js'
import { complaintsOf } from '../mixed/complaints.js'
import { expectRegistered } from './shrink.js'
import type { Site } from './site.js'

/** Stops all nodes without regard for their partitions, and starts them again. */
export async function restartAll(site: Site): Promise<void> {
  const nodes = site.running
  const voters = await site.voters()
  const { end } = await site.metadata()
  for (const node of nodes) await node.stop()
  await Promise.all(nodes.map(node => node.start()))
  await site.untilInSync()
  await expectRegistered(site)
  assert.deepEqual(await site.voters(), voters)
  assert.notDeepEqual(await site.belowMinIsr(end), [], 'the check of the ISRs notices that')
}

export function expectNoErrorsLogged(site: Site): void {
  assert.deepEqual(site.cluster.nodes.filter(node => existsSync(node.logFile)).flatMap(complaintsOf), [])
}

type Forgery = (events: readonly ChaosEvent[]) => readonly ChaosEvent[]

/** The last replica that was read of a partition ends one record early. */
const withLoss: Forgery = events => {
  const whole = events.findLast(event => event.e === 'whole' && event.topic === 'exact') as ChaosEvent & { e: 'whole' }
  return [...events, { ...whole, end: whole.end - 1 }]
}

/** A partition has its first record once more at the end. */
const withDuplicate: Forgery = events => {
  const { topic, p, end } = events.findLast(event => event.e === 'whole' && event.topic === 'exact') as ChaosEvent & {
    e: 'whole'
  }
  return [...events, { e: 'read', r: 'forged', topic, p, offset: end, values: [`exact-${p}:0`] }]
}

/** Each output partition lacks its last record. */
const withPartialTransaction: Forgery = events =>
  events.map(event => {
    if (event.e !== 'processed') return event
    const outputs = Object.entries(event.outputs).map(([name, records]) => [name, records.slice(0, -1)])
    return { ...event, outputs: Object.fromEntries(outputs) }
  })

/** Shows that the history of this run is complete enough for the checker to find faults. */
export function expectForgeriesFound({ load }: Site): void {
  assert.ok(load.violationsAfter(withLoss).includes('lost'))
  assert.ok(load.violationsAfter(withDuplicate).includes('duplicated'))
  assert.ok(load.violationsAfter(withPartialTransaction).includes('transaction'))
}
