/** Damages the local segments of tiered topics. */

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { storeOptions } from '../../support/tiered-topic.js'
import { markerOf } from './batches.js'
import { Cluster, HEALTHY, IDS, OTHERS, type Target, VICTIM } from './cluster.js'
import { checkBatches, readSegments, setAsideEntries } from './disk.js'
import { flipBit, overwrite } from './faults.js'
import { newProducer, SMALL_SEGMENTS, TopicLedger } from './ledger.js'

const SCENARIOS = [
  {
    name: 'the first local segment aborts a tiered record, has a wrong bit, and loses its snapshot',
    run: loseSnapshot,
  },
  { name: 'a segment is damaged that the other replicas have only in the object store', run: damageLastLocalCopy },
]
const TOPIC = 'tiered'
const LOCAL_BYTES = 'log.local.retention.bytes'
const CONFIGS = { ...SMALL_SEGMENTS, 'remote.storage.enable': 'true', 'local.retention.bytes': 1 }
/** This many records roll the log once. */
const ROLLING_RECORDS = 460

export async function damageTiered(context: SuiteContext, target: Target): Promise<void> {
  // Kafka has no object store without a plugin.
  const scenarios = SCENARIOS.filter(({ name }) => name.includes(context.match))
  if (target.kafka !== null || scenarios.length === 0) return
  const store = temporaryFolder(context, 'damage-store')
  const options = { ...storeOptions(store, 200), [LOCAL_BYTES]: '1' }
  const cluster = await Cluster.start(context, 'tiered', target, { options })
  for (const { name, run } of scenarios) await check(context, name, () => run(cluster))
}

async function damageLastLocalCopy(cluster: Cluster): Promise<void> {
  const { site } = cluster
  const ledger = new TopicLedger(cluster, 'kept')
  const { topic, folder } = ledger
  await cluster.whileStopped([VICTIM], () => Object.assign(site.node(VICTIM).properties, { [LOCAL_BYTES]: '-2' }))
  await cluster.createTopics([topic], VICTIM, { ...SMALL_SEGMENTS, 'remote.storage.enable': 'true' })
  await ledger.write(4 * ROLLING_RECORDS)
  await cluster.eventually(() => {
    for (const id of OTHERS) assert.equal(readSegments(cluster.folder(topic, id)).length, 1)
  })

  overwrite(`${readSegments(folder)[1]!.stem}.log`, 4096, Buffer.alloc(512))
  await site.attempt(`cluster scrub --topic ${topic}`)
  await cluster.eventually(() => checkBatches(readSegments(folder)))
  await cluster.lead([topic], VICTIM)
  await cluster.eventually(() => ledger.checkConsumers())
  assert.equal(setAsideEntries(site.node(VICTIM).data, topic).length, 1)
}

async function loseSnapshot(cluster: Cluster): Promise<void> {
  const ledger = new TopicLedger(cluster, TOPIC)
  await cluster.createTopics([TOPIC], HEALTHY, CONFIGS)
  const [aborting, holding] = [await newProducer(cluster, 'aborting'), await newProducer(cluster, 'holding')]
  await aborting.send(TOPIC, 0, ['aborted'])
  await ledger.write(ROLLING_RECORDS)
  // An open transaction keeps the second segment from being uploaded.
  await holding.send(TOPIC, 0, ['held'])
  ledger.values.push('held')
  await aborting.end(false)
  const firstLocal = (id = VICTIM) => readSegments(cluster.folder(TOPIC, id))[0]!
  await cluster.eventually(() => {
    for (const id of IDS) assert(firstLocal(id).batches.map(markerOf).includes('abort'), `node ${id} keeps segment 0`)
  })
  await ledger.write(ROLLING_RECORDS)

  await cluster.site.stop(VICTIM)
  const { stem, size, baseOffset } = firstLocal()
  flipBit(`${stem}.log`, size - 10, 1)
  rmSync(`${stem}.snapshot`)
  await cluster.site.start(VICTIM)
  await cluster.eventually(() => checkBatches(readSegments(ledger.folder)))

  // The victim uploads the repaired segment, so all replicas then depend on its transaction index.
  await cluster.lead([TOPIC], VICTIM)
  await holding.end(true)
  await cluster.eventually(() => assert(firstLocal().baseOffset > baseOffset, 'the repaired segment is not uploaded'))
  await cluster.eventually(() => ledger.checkConsumers())
}
