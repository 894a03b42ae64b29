/** Reads the log files of both clusters, which no longer run. */
import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { maxTimestamp, producerEpoch, producerId } from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import type { Promotion } from '#src/tools/mirror/types.js'
import { describeEnd } from '../../harness/process.js'
import { complaintsOf } from '../mixed/complaints.js'
import { storedReplica } from '../mixed/files.js'
import { WHOLE_TOPICS } from './applications.js'
import type { ClusterPair } from './cluster-pair.js'

/** Messages of DumpLogSegments about damage. It also reports gaps, but compacted topics have those. */
const COMPLAINTS = /isvalid: false|Exception|mismatch|corrupt|Found timestamp|invalid bytes|out of order|Could not/i
/** The byte ranges of a batch that the target replaces: the leader epoch, the CRC and the producer id. */
const REPLACED = [
  [12, 16],
  [17, 21],
  [43, 51],
] as const

/** Stops both clusters. `isComplete`: whether the target must have everything that the source had. */
export async function checkFiles(pair: ClusterPair, { ends }: Promotion, isComplete: boolean): Promise<void> {
  await pair.check('no node of the target has logged an error', async () => {
    assert.deepEqual(pair.target.nodes.flatMap(complaintsOf), [])
  })
  // Only a clean stop trims the indexes. The first node is quick, because it still has a quorum.
  await pair.target.node(1).stop()
  await Promise.all([pair.killSource(), ...pair.target.nodes.map(node => node.kill())])
  await pair.check("each replica has Kafka's batches at their offsets", async () => {
    const whole = ends.filter(({ topic }) => WHOLE_TOPICS.includes(topic))
    assert.deepEqual(new Set(whole.map(({ topic }) => topic)), new Set(WHOLE_TOPICS))
    for (const { topic, partition, endOffset } of whole)
      compareBatches(pair, `${topic}-${partition}`, endOffset, isComplete)
  })
  await pair.check('DumpLogSegments accepts the logs, indexes, snapshots and metadata', () => dumpFiles(pair))
}

function compareBatches({ source, target }: ClusterPair, name: string, end: number, isComplete: boolean): void {
  const longest = source.nodes.map(node => storedReplica(node, name).batches).sort((a, b) => b.length - a.length)[0]!
  const originals = longest.filter(({ baseOffset }) => baseOffset < end)
  assert.equal((originals.at(-1)?.lastOffset ?? -1) + 1, end, `the end of ${name}`)
  // Kafka may abort an abandoned transaction after the promotion.
  const lacking = longest.slice(originals.length).filter(({ bytes }) => readControlMarker(bytes, 0)?.type !== 'ABORT')
  if (isComplete) assert.equal(lacking.length, 0, `${name} lacks batches`)
  for (const node of target.nodes) {
    const copies = storedReplica(node, name).batches
    const localIds = copies.slice(originals.length).filter(({ bytes }) => !readControlMarker(bytes, 0))
    const taken = new Set(localIds.map(({ bytes }) => producerId(bytes, 0)).filter(id => id >= 0))
    for (const [at, { bytes, baseOffset }] of originals.entries()) {
      const [copy, where] = [copies[at]!, `offset ${baseOffset} of ${name} on ${node.name}`]
      assert.equal(copy.baseOffset, baseOffset, where)
      assert.ok(!taken.has(producerId(copy.bytes, 0)), `a new producer has the id of ${where}`)
      if (!isComplete && isAbortedCommit(bytes, copy.bytes)) continue
      assert.ok(maskReplaced(copy.bytes).equals(maskReplaced(bytes)), `${where} differs`)
    }
  }
}

function isAbortedCommit(original: Buffer, copy: Buffer): boolean {
  const isTurned = readControlMarker(original, 0)?.type === 'COMMIT' && readControlMarker(copy, 0)?.type === 'ABORT'
  return isTurned && [maxTimestamp, producerEpoch].every(read => read(original, 0) === read(copy, 0))
}

function maskReplaced(batch: Buffer): Buffer {
  return REPLACED.reduce((masked, [start, end]) => masked.fill(0, start, end), Buffer.from(batch))
}

async function dumpFiles({ target, tools }: ClusterPair): Promise<void> {
  const files = target
    .node(1)
    .directories.flatMap(folder => readdirSync(folder, { recursive: true }).map(name => join(folder, `${name}`)))
    .filter(file => statSync(file).size > 0)
  const dump = async (names: RegExp, expected: RegExp, ...flags: string[]) => {
    const finished = await tools.run(
      'dump-log',
      [...flags, '--files', files.filter(file => names.test(file)).join()],
      {},
    )
    assert.equal(finished.code, 0, describeEnd(finished))
    assert.deepEqual(
      `${finished.stdout}\n${finished.stderr}`.split('\n').filter(line => COMPLAINTS.test(line)),
      [],
    )
    assert.ok(expected.test(finished.stdout), `the dump of ${names} lacks ${expected}`)
  }
  await dump(/\.log$/, /endTxnMarker: COMMIT/, '--deep-iteration')
  await dump(/\.(time)?index$/, /passed sanity check/, '--index-sanity-check')
  await dump(/\.(time)?index$/, /Dumping/, '--verify-index-only')
  await dump(/\.(txnindex|snapshot)$/, /lastStableOffset/)
  await dump(/__cluster_metadata.*\.log$/, /ottla\.copy\.writer/, '--cluster-metadata-decoder')
}
