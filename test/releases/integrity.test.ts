import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checksumText } from '#storage/checkpoints/seal.js'
import { damageOf, examineAll, filled, recordPath, reopen } from '../storage/integrity/support.js'
import { fileOf, folder } from '../storage/log/support.js'
import { names, startMs } from '../storage/support.js'
import { tiered } from '../storage/tiered-support.js'

/** The record of a log with three closed segments, after a scrub. */
const SAMPLE =
  '{"version":1,"lineage":"a","log":"events-0","firstOffset":0,"deletedBelow":0,"purgedBelow":0,' +
  '"compactedBelow":0,"gapsBelow":0,"doubtedStart":-1,"segments":[[0,284,1700000000003,2374727631],' +
  '[4,284,1700000000007,1194133561],[8,284,1700000000011,2928105812]],"damaged":[]}\ndc28b91e\n'
/** The same record as 0.17.0 writes it. */
const WITH_SNAPSHOTS =
  '{"version":1,"lineage":"a","log":"events-0","firstOffset":0,"deletedBelow":0,"purgedBelow":0,' +
  '"compactedBelow":0,"gapsBelow":0,"doubtedStart":-1,"segments":[[0,284,1700000000003,2374727631],' +
  '[4,284,1700000000007,1194133561],[8,284,1700000000011,2928105812]],' +
  '"snapshots":[[4,1214729159],[8,1214729159],[12,1214729159]],"damaged":[]}\n926efbb9\n'
/** A record of 0.17.0 while compaction merges the first two segments. */
const WITH_SWAP =
  '{"version":1,"lineage":"a","log":"events-0","firstOffset":0,"deletedBelow":0,"purgedBelow":0,' +
  '"compactedBelow":8,"gapsBelow":0,"doubtedStart":-1,"segments":[[8,284,1700000000011,2928105812]],' +
  '"swap":{"before":[[0,284,1700000000003,2374727631],[4,284,1700000000007,1194133561]],' +
  '"after":[0,71,1700000000007,null]},"damaged":[]}\ned012f0d\n'
/** A record of 0.21.0, after the log has copied compacted batches below offset 8 from another replica. */
const THINNED =
  '{"version":1,"lineage":"a","log":"events-0","firstOffset":0,"deletedBelow":0,"purgedBelow":0,' +
  '"compactedBelow":0,"gapsBelow":0,"doubtedStart":-1,"thinnedBelow":8,"segments":[[0,284,1700000000003,2374727631],' +
  '[4,284,1700000000007,1194133561],[8,284,1700000000011,2928105812]],' +
  '"snapshots":[[4,1214729159],[8,1214729159],[12,1214729159]],"damaged":[]}\na9e8d3bf\n'
/** A record of 0.21.0 for a tiered log whose closed segments are only in the object store. */
const WITH_EPOCH_SEAL =
  '{"version":1,"lineage":"a","log":"events-0","firstOffset":12,"deletedBelow":0,"purgedBelow":0,' +
  '"compactedBelow":0,"gapsBelow":0,"doubtedStart":-1,"hasEpochSeal":true,"segments":[],' +
  '"snapshots":[[4,1214729159],[8,1214729159],[12,1214729159]],"damaged":[]}\n65d05ee3\n'
/** The end of a record that lists a damaged segment, as 0.23.0 and earlier versions write it. */
const DAMAGED = { complete: '"damaged":[[4,false,"a bit",true]]}', unknown: '"damaged":[[4,false,"a bit"]]}' }
const SEAL = 'leader-epoch-checkpoint.c1d04330-7051871e.crc'

test('the integrity record and the seal are written in their released formats', async () => {
  const made = await filled()
  await examineAll(made.log)
  await made.log.sync()
  assert.equal(made.disk.readFile(recordPath).toString(), WITH_SNAPSHOTS)
  assert.deepEqual(
    names(made.disk, folder).filter(name => name.endsWith('.crc')),
    [SEAL],
  )
})

for (const [name, sample] of Object.entries({
  'of 0.13.0': SAMPLE,
  'with snapshots': WITH_SNAPSHOTS,
  'with a swap': WITH_SWAP,
})) {
  test(`a stored integrity record ${name} accepts its segments, and reveals the loss of one`, async () => {
    const { log, restored } = await reopen(await filled(), disk => {
      disk.writeFile(recordPath, Buffer.from(sample))
      disk.remove(fileOf(4, '.log'))
    })
    assert.deepEqual([damageOf(log), await examineAll(log), restored], [['unexamined 4-8'], ['batches 4-8'], []])
  })
}

test('a stored integrity record tells whether the transaction index of a damaged segment is complete', async () => {
  const isKnown = async (damaged: string) => {
    const json = SAMPLE.slice(0, SAMPLE.indexOf('"damaged"')) + damaged
    const record = Buffer.from(`${json}\n${checksumText(Buffer.from(json))}\n`)
    const { log } = await reopen(await filled(), disk => disk.writeFile(recordPath, record))
    assert.deepEqual(damageOf(log), ['unexamined 4-8'])
    return log.state.segments[1]!.areAbortsKnown
  }
  assert.deepEqual([await isKnown(DAMAGED.complete), await isKnown(DAMAGED.unknown)], [true, false])
})

test('a stored integrity record tells below which offset a log was thinned', async () => {
  const { log } = await reopen(await filled(), disk => disk.writeFile(recordPath, Buffer.from(THINNED)))
  assert.deepEqual([log.state.integrity.thinnedBelow, await examineAll(log)], [8, []])
})

test('a stored integrity record of a tiered log reveals the loss of the seal of its epochs', async () => {
  const made = await filled({ config: tiered({ localRetentionBytes: 1 }) })
  made.log.noteUploaded(11)
  made.log.deleteOldSegments(startMs, 16)
  const { log } = await reopen(made, disk => {
    disk.writeFile(recordPath, Buffer.from(WITH_EPOCH_SEAL))
    for (const name of names(disk, folder)) if (name.endsWith('.crc')) disk.remove(`${folder}/${name}`)
  })
  assert.deepEqual(log.epochEntries(), [[0, 12]])
})

test('a stored integrity record tells below which offset producers were evicted', async () => {
  const json = SAMPLE.split('\n')[0]!.replace('"segments"', '"evictedBelow":8,"segments"')
  const record = Buffer.from(`${json}\n${checksumText(Buffer.from(json))}\n`)
  const { log } = await reopen(await filled(), disk => disk.writeFile(recordPath, record))
  assert.equal(log.integrity.evictedBelow, 8)
})

test('a stored integrity record tells that a log has deleted keys', async () => {
  const json = SAMPLE.split('\n')[0]!.replace('"segments"', '"hasDeletedKeys":true,"segments"')
  const record = Buffer.from(`${json}\n${checksumText(Buffer.from(json))}\n`)
  const { log } = await reopen(await filled(), disk => disk.writeFile(recordPath, record))
  assert.equal(log.integrity.hasDeletedKeys, true)
})
