/** Where a replica is after its directory was missing or offline. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DirectoryId } from '#src/metadata/directory-id.js'
import { put, values } from '../../../storage/support.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import type { ReplicaBroker } from '../../../support/replica-broker.js'
import { replicaSetting } from '../../handlers/replica-support.js'

const BOTH = ['/one', '/two']
const [ONE, TWO] = [0, 1].map(at => Buffer.from(`directory-00000${at}`).toString('base64url')) as [string, string]
const id = 'MkU3OEVBNTcwNTJENDM2Qg'

async function start(disk: SimDisk, logDirs: string[], assigned: string, before?: (broker: ReplicaBroker) => void) {
  const prepare = (broker: ReplicaBroker): void => {
    before?.(broker)
    broker.createTopic('t', 1, { id, directories: [assigned] })
  }
  const setting = await replicaSetting({ logDirs, disk: disk.killed(), prepare })
  return { ...setting, partition: () => setting.broker.replicas.partitionOf('t', 0) }
}

/** t-0 is in /two. It has the record a of epoch 1, and b of epoch 3. */
async function filled() {
  const setting = await start(new SimDisk(), BOTH, TWO)
  put(setting.partition().log, ['a'], {}, 1)
  put(setting.partition().log, ['b'], {}, 3)
  return setting
}

function failSecond({ directories }: ReplicaBroker): void {
  directories[1]!.get('t', 0)!.state.environment.fail('a write', Object.assign(new Error('EIO'), { code: 'EIO' }))
}

function countStrays(disk: SimDisk): number {
  return BOTH.flatMap(path => disk.list(path)).filter(({ name }) => /^t-0\..*-stray$/.test(name)).length
}

const MEANWHILE = [
  { how: 'stayed empty', epochs: {}, kept: ['a', 'b'] },
  { how: 'copied a part', epochs: { a: 1 }, kept: ['a', 'b'] },
  { how: 'got further', epochs: { a: 1, b: 3, c: 4 }, kept: ['a', 'b', 'c'] },
  { how: 'followed a leader without the last epoch', epochs: { a: 1, x: 2 }, kept: ['a', 'x'] },
  { how: 'led after an unclean election', epochs: { x: 4 }, kept: ['x'] },
]

for (const { how, epochs, kept } of MEANWHILE) {
  test(`a directory returns after its replica was created again and ${how}`, async () => {
    for (const assigned of [ONE, DirectoryId.LOST]) {
      const without = await start((await filled()).disk, ['/one'], TWO)
      for (const [value, epoch] of Object.entries(epochs)) put(without.partition().log, [value], {}, epoch)
      const { partition, disk } = await start(without.disk, BOTH, assigned)
      assert.deepEqual([values(partition().log), countStrays(disk)], [kept, 1])
    }
  })
}

test('a replica that may be in an offline directory is not created elsewhere, also not by later metadata', async () => {
  for (const assigned of [TWO, id, DirectoryId.LOST, DirectoryId.UNASSIGNED]) {
    const { broker, disk } = await start((await filled()).disk, BOTH, assigned, failSecond)
    broker.changePartition('t', 0, { leader: 1 })
    broker.createTopic('new', 1)
    assert.deepEqual([disk.exists('/one/t-0'), disk.exists('/one/new-0')], [false, true])
  }
})

test('another log does not lead in place of one in an offline directory, and makes way for a new topic', async () => {
  const without = await start((await filled()).disk, ['/one'], TWO)
  const { broker, partition } = await start(without.disk, BOTH, TWO, failSecond)
  assert.deepEqual([...broker.replicas.partitions()], [])
  broker.deleteTopic('t')
  assert.equal(broker.createTopic('t', 1), partition().log.topicId)
})

test('the copy of a move is kept if its log is missing, and gives way when the log returns with more', async () => {
  const interruptMove = async (): Promise<SimDisk> => {
    const { broker, disk, partition } = await filled()
    broker.replicas.futures.move(partition(), broker.directories[0]!)
    broker.replicas.futures.close()
    put(partition().future!.log, ['a'], {}, 1)
    return disk
  }
  assert.equal(countStrays((await start(await interruptMove(), ['/one'], TWO)).disk), 1)
  const announced = await start(await interruptMove(), ['/one'], ONE)
  assert.deepEqual(values(announced.partition().log), ['a'])
  assert.deepEqual(values((await start(announced.disk, BOTH, ONE)).partition().log), ['a', 'b'])
})
