import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import type { PartitionImage } from '#src/metadata/image.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { Coverage } from '../coverage.js'
import type { World } from '../world.js'
import { History } from './history.js'
import { LogWatcher } from './logs.js'
import { LossChecker } from './losses.js'

const NAME = 'topic-0'

/** Writes one unsynced segment for each record. `epochs` has their leader epochs by offset, with null for a gap. */
function store(disk: SimDisk, folder: string, epochs: readonly (number | null)[]) {
  disk.makeDirectory(folder)
  return epochs.flatMap((partitionLeaderEpoch, baseOffset) => {
    if (partitionLeaderEpoch === null) return []
    const bytes = buildBatch({ baseOffset, partitionLeaderEpoch, records: [{ timestamp: 0, key: null, value: null }] })
    const path = `${folder}/${String(baseOffset).padStart(20, '0')}.log`
    disk.writeFile(path, bytes)
    return [{ kind: 'write', path, position: 0, bytes } as const]
  })
}

/** Two replicas. Node 1 has committed its whole log. */
function cluster(first: readonly (number | null)[], second: readonly number[], isFlushed = false) {
  const logs = new LogWatcher()
  const ownLog = { logEndOffset: 0 }
  const nodes = [first, second].map((epochs, index) => {
    const disk = new SimDisk()
    for (const change of store(disk, `/data/${NAME}`, epochs)) logs.changed(index + 1, disk, change)
    return { disk, logOf: () => ownLog }
  })
  const excused: number[] = []
  const replicas: readonly number[] = [1, 2]
  const broker = { fenced: false }
  const losses = new LossChecker({
    logs,
    nodes,
    history: new History(),
    coverage: new Coverage(),
    plan: { isFlushed, topics: [], tiered: null },
    truth: { image: { topics: { partition: () => ({ replicas }) }, cluster: { broker: () => broker } } },
    damage: { lostUnsynced: () => {}, keptEnd: () => Infinity, damagedTailOf: () => Infinity },
    note: () => {},
    excuseLoss: (_name: string, offset: number) => excused.push(offset),
  } as unknown as World)
  losses.committedLog(NAME).commit(logs.log(1, NAME)!, 5, 0, first.length)
  const damage = (nodeId: number, fault: 'power' | 'disk', left: readonly (number | null)[]) => {
    const disk = new SimDisk()
    store(disk, `/data/${NAME}`, left)
    losses.damaged(nodeId, fault, () => logs.rescan(nodeId, disk, ['/data']))
  }
  const elect = (leader: number, isClean = false) =>
    losses.elected(NAME, { leader, leaderEpoch: 6, replicas } as PartitionImage, isClean)
  return { losses, logs, nodes, excused, damage, elect, broker, ownLog }
}

test('a lost disk excuses nothing while another replica has the records', () => {
  const { damage, elect, excused } = cluster([0, 0], [0, 0])
  damage(1, 'disk', [])
  assert.throws(() => elect(1), /the last copy is kept: node 1 leads topic-0 with 0 of 2/)
  elect(2)
  assert.deepEqual(excused, [])
})

test('only deleted records may be missing from the files of a leader, and only if its log goes on after them', () => {
  const { losses, elect, ownLog } = cluster([0, 0], [])
  losses.committedLog(NAME).start = 2
  assert.throws(() => elect(2), /with 0 of 2/)
  ownLog.logEndOffset = 2
  elect(2)
  losses.committedLog(NAME).start = 1
  assert.throws(() => elect(2), /with 0 of 2/)
})

test('a power failure of all replicas excuses only what none of them has before its first gap', () => {
  const { damage, elect, excused } = cluster([0, 0, 0, 0], [0, 0, 0, 0])
  damage(1, 'power', [0, 0])
  damage(2, 'power', [0])
  assert.throws(() => elect(2), /with 1 of 2/)
  damage(1, 'disk', [0])
  elect(2)
  assert.deepEqual(excused, [1])
  const torn = cluster([0, 0, 0, 0], [0, 0, 0, 0])
  torn.damage(1, 'power', [0, null, 0, 0])
  torn.damage(2, 'power', [0, 0])
  torn.elect(2)
  assert.deepEqual(torn.excused, [2])
})

test('a power failure excuses nothing if every write had to be synced', () => {
  const { damage, elect } = cluster([0, 0], [0, 0], true)
  for (const nodeId of [1, 2]) damage(nodeId, 'power', [0])
  assert.throws(() => elect(1), /with 1 of 2/)
})

test('a log is torn in a deleted segment that a power failure has brought back incomplete', () => {
  const { losses, logs } = cluster([null, 0], [])
  const disk = new SimDisk()
  const revived = store(disk, `/data/${NAME}`, [0, 0])[0]!
  disk.writeFile(revived.path, revived.bytes.subarray(0, -1))
  losses.damaged(1, 'power', () => logs.rescan(1, disk, ['/data']))
  assert.equal(losses.tornAt(1, NAME), 0)
})

test('a longer log of an older epoch is no copy', () => {
  const { damage, elect, excused } = cluster([0, 3, 3], [0, 1, 1, 1, 1])
  assert.throws(() => elect(2), /with 1 of 3/)
  damage(1, 'disk', [])
  elect(2)
  assert.deepEqual(excused, [1])
})

test('consent holds for one unclean election of one partition', () => {
  const { losses, elect } = cluster([0, 0], [0])
  losses.accept('topic-1')
  assert.throws(() => elect(2), /the last copy is kept/)
  losses.accept(NAME)
  assert.throws(() => elect(2, true), /the last copy is kept/)
  assert.throws(() => elect(2), /the last copy is kept/)
})

test('records whose loss was accepted must stay on the disk that had them', () => {
  const { losses, elect, nodes } = cluster([0, 0], [0])
  const { disk } = nodes[0]!
  losses.accept(NAME)
  elect(2)
  disk.removeDirectory(`/data/${NAME}`)
  assert.throws(() => losses.expectSetAside(), /node 1 has destroyed offset 1 of topic-0/)
  store(disk, `/data/aside/${NAME}.17`, [null, 0])
  losses.expectSetAside()
})

test('a short leader is excused only if its cut left no trace, and the replica with more is fenced', () => {
  const { losses, broker, elect, excused } = cluster([0, 0], [0])
  broker.fenced = true
  assert.throws(() => elect(2, true), /the last copy is kept/)
  losses.cutUnnoticeably(2, NAME)
  broker.fenced = false
  assert.throws(() => elect(2, true), /the last copy is kept/)
  broker.fenced = true
  elect(2, true)
  assert.deepEqual(excused, [1])
})
