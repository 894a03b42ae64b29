import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { GroupReading } from '#src/tools/mirror/source/group-reading.js'
import { ModelCluster, type ModelLog } from '../../backup/model-cluster.js'
import { commitBatch } from '../../transfer/commits.js'

/**
 * Reads the offsets of group g. The coordinator reports offset 1. Then the group commits 2 and 3, and `change` runs
 * before the end of `__consumer_offsets` is sampled.
 */
async function read(change: (model: ModelLog, cluster: ModelCluster) => unknown = () => {}, leader = 0) {
  const cluster = new ModelCluster()
  const model = Object.assign(cluster.create('__consumer_offsets')[0]!, { leader })
  cluster.groups.set('g', [{ topic: 't', partition: 0, offset: 1, leaderEpoch: -1, metadata: '' }])
  model.append(commitBatch('old', 1))
  const reading = new GroupReading(cluster.client)
  await reading.begin((await cluster.client.metadata(null)).topics[0], [], new Map())
  for (const offset of [2, 3]) model.append(commitBatch('g', offset))
  change(model, cluster)
  reading.logs[0]!.setSample(0, model.end)
  await reading.catchUp()
  const offsets = reading.groups(new Set()).map(({ id, offsets }) => `${id} ${offsets[0]!.offset}`)
  return `${offsets}, ${reading.isExact ? 'exact' : 'not exact'}`
}

const damage = (model: ModelLog) => model.batches[2]!.bytes.fill(9, 17, 21)

test('the commits up to the sample replace the offsets that the coordinators have told', async () => {
  assert.equal(await read(), 'g 3, exact')
  assert.equal(await read((_, cluster) => Object.assign(cluster, { responseBytes: 1 })), 'g 3, exact')
  assert.equal(await read(model => [damage(model), model.end--]), 'g 2, exact')
})

test('the offsets of the coordinators are used if the commits are too many, forbidden, damaged or unknown', async () => {
  const changes: Parameters<typeof read>[0][] = [
    model => Object.assign(model, { end: 100_002 }),
    (_, cluster) => Object.assign(cluster, { errorOf: () => ErrorCode.TOPIC_AUTHORIZATION_FAILED }),
    damage,
    model => model.write(['\0=value']),
  ]
  for (const change of changes) assert.equal(await read(change), 'g 1, not exact', String(change))
})

test('the checkpoint is repeated if commits are compacted away, do not arrive, or have no leader', async () => {
  const changes: Parameters<typeof read>[0][] = [
    model => model.batches.splice(1, 1),
    model => Object.assign(model, { isSilent: () => true }),
    model => Object.assign(model, { end: 100_001 }),
  ]
  for (const change of changes) await assert.rejects(read(change), /OFFSET_NOT_AVAILABLE/, String(change))
  await assert.rejects(read(undefined, -1), /LEADER_NOT_AVAILABLE/)
})

test('a source without groups has exact offsets', async () => {
  const reading = new GroupReading(new ModelCluster().client)
  await reading.begin(undefined, [], new Map())
  assert.deepEqual([reading.isExact, reading.groups(new Set())], [true, []])
})
