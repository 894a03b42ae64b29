/** Measures how much a change disturbs the cluster. Both measures come from complete histories, not from samples. */

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { batchPositions, isControl } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { decodeFrame } from '#src/metadata/record-frame.js'
import { Program } from '../../harness/program.js'
import { listSegments, readMetadataBytes } from '../../support/system/segment-files.js'
import { eventually } from '../../support/wait.js'
import { isUp, NAMESPACE, NODE_SELECTOR, nodePods, type Pod } from './release.js'

/** Runs a change that begins with all pods up. Returns the largest set of these pods that was down at one time. */
export async function mostPodsDown(change: () => Promise<void>): Promise<string[]> {
  const names = (await nodePods()).map(({ metadata }) => metadata.name)
  const isUpByName = new Map<string, boolean>()
  let most: string[] = []
  // Without a version, the API server would ask etcd for a report of progress, which this etcd is too old to give.
  const query = new URLSearchParams({ watch: 'true', resourceVersion: '0', labelSelector: NODE_SELECTOR })
  const path = `/api/v1/namespaces/${NAMESPACE}/pods?${query}`
  const onLine = (line: string) => {
    const { type, object } = JSON.parse(line) as { type: string; object: Pod }
    isUpByName.set(object.metadata.name, type !== 'DELETED' && isUp(object))
    const down = names.filter(name => isUpByName.get(name) === false)
    if (down.length > most.length) most = down
  }
  const watch = new Program(`kubernetes/pods-${Date.now()}`, ['kubectl', 'get', '--raw', path], { onLine })
  try {
    await eventually(async () => assert.equal(isUpByName.size, names.length, `see ${watch.logFile}`), 60_000)
    await change()
    watch.assertRunning()
    return most
  } finally {
    watch.kill()
  }
}

/** The size of the smallest ISR that the partitions of each topic have ever had, by the metadata log in a directory. */
export function smallestIsrs(logDir: string): Map<string, number> {
  assert.match(
    listSegments(join(logDir, '__cluster_metadata-0'))[0]!,
    /\/0+\.log$/,
    'the metadata log must be complete',
  )
  const log = readMetadataBytes(logDir)
  const names = new Map<string, string>()
  const smallest = new Map<string, number>()
  for (const position of batchPositions(log)) {
    for (const { value } of isControl(log, position) ? [] : readRecords(log, position)) {
      const { type, value: record } = decodeFrame(Buffer.from(value!))
      if (type === 'TopicRecord') names.set(record.topicId, record.name)
      if ((type !== 'PartitionRecord' && type !== 'PartitionChangeRecord') || record.isr === null) continue
      const name = names.get(record.topicId)!
      smallest.set(name, Math.min(record.isr.length, smallest.get(name) ?? Number.POSITIVE_INFINITY))
    }
  }
  return smallest
}
