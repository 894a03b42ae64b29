/** Flips a bit in the metadata log of the active controller, and then gives another node an empty disk. */
import assert from 'node:assert/strict'
import { type Cluster, IDS, METADATA } from './cluster.js'
import { checkBatches, filesOf, readSegments } from './disk.js'
import { flipBitNear } from './faults.js'
import { assertSameBatches, onEachNode, SMALL_SEGMENTS, TopicLedger, untilAllPass } from './ledger.js'

export async function joinDamagedController(cluster: Cluster): Promise<void> {
  const { site } = cluster
  const ledger = new TopicLedger(cluster, 'named-in-metadata')
  await cluster.createTopics([ledger.topic], 1, SMALL_SEGMENTS)
  await ledger.write(2000)

  const controller = await cluster.activeController()
  const known = site.node(controller).output.length
  const renewed = site.node(IDS.findLast(id => id !== controller)!)
  await site.stop(renewed.id)
  flipBitNear(filesOf(cluster.folder(METADATA, controller), '.log').at(-1)!, ledger.topic, 0, 0x01)
  renewed.wipe()
  renewed.launch()

  await untilAllPass(cluster, [
    () => cluster.assertInSync(null),
    () => checkMetadataLogs(cluster),
    () => assert(/damage/.test(JSON.stringify(cluster.warnings(controller, known))), 'the controller logs no damage'),
  ])
  await ledger.untilIntact()
}

/**
 * Throws unless all metadata logs are intact, and equal where they overlap. The logs may start at different offsets,
 * because a snapshot can replace the oldest records.
 */
export function checkMetadataLogs(cluster: Cluster): void {
  const logs = onEachNode('metadata log', id => {
    const batches = checkBatches(readSegments(cluster.folder(METADATA, id)))
    assert(batches.length > 0, 'is empty')
    return batches
  })
  const start = Math.max(...logs.map(batches => batches[0]!.baseOffset))
  const end = Math.min(...logs.map(batches => batches.at(-1)!.baseOffset))
  assert(start <= end, 'the metadata logs have no batch in common')
  assertSameBatches(logs.map(batches => batches.filter(({ baseOffset }) => baseOffset >= start && baseOffset <= end)))
}
