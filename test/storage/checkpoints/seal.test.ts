import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addSeal, expectSealed } from '#storage/checkpoints/seal.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { filled, type Opening, reopen } from '../integrity/support.js'
import { epochsOf, folder } from '../log/support.js'
import { names } from '../support.js'

const lineage = { id: 'a', isNew: false, leaderEpochOf: () => 0 }

test('content must match a seal of its own file and lineage', () => {
  const disk = new SimDisk()
  disk.makeDirectory('/d')
  const seal = (name: string, text: string) => addSeal(disk, lineage, `/d/${name}`, Buffer.from(text))
  const check = (text: string, own: typeof lineage | null = lineage) => {
    disk.writeFile('/d/f', Buffer.from(text))
    expectSealed(disk, own, '/d/f')
  }
  seal('g', 'other')
  seal('f', 'old')
  expectSealed(disk, lineage, '/d/f')
  const removeEarlier = seal('f', 'new')
  for (const text of ['old', 'new']) check(text)
  removeEarlier()
  seal('f', 'new')()
  assert.throws(() => check('old'), /does not match its checksum/)
  check('old', { ...lineage, id: 'b' })
  check('old', null)
  addSeal(disk, null, '/d/f', Buffer.from('x'))()
  assert.deepEqual(names(disk, '/d').sort(), ['f', 'f.c1d04330-d743fc2e.crc', 'g.c1d04330-b938dae4.crc'])
})

test('a changed digit in a checkpoint of log start offsets or leader epochs is not believed', async () => {
  const change = (disk: SimDisk, path: string, from: string, to: string) =>
    disk.writeFile(path, Buffer.from(disk.readFile(path).toString().replace(from, to)))
  const made = await filled()
  made.log.advanceStart(2)
  const { log, report } = await reopen(made, disk => {
    change(disk, '/data/log-start-offset-checkpoint', 'events 0 2', 'events 0 9')
    change(disk, `${folder}/leader-epoch-checkpoint`, '\n0 ', '\n4 ')
  })
  assert.deepEqual([log.logStartOffset, epochsOf(log), report.notes.length], [2, '0@2', 1])
})

test('without its seal, a log start offset counts only as far as the integrity record confirms it', async () => {
  const startOf = async (opening: Opening) => {
    const made = await filled()
    made.log.advanceStart(2)
    const edit = (disk: SimDisk): void => {
      for (const name of names(disk, '/data')) if (name.endsWith('.crc')) disk.remove(`/data/${name}`)
      disk.writeFile('/data/log-start-offset-checkpoint', Buffer.from('0\n1\nevents 0 9\n'))
    }
    return (await reopen(made, edit, opening)).log.logStartOffset
  }
  assert.deepEqual([await startOf({}), await startOf({ id: 'b', isNew: true })], [2, 9])
})

test('a deleted seal is restored although the checkpoint has not changed', async () => {
  const sealsOn = (disk: SimDisk) => names(disk, '/data').filter(name => /^log-start.*crc$/.test(name))
  const made = await filled()
  made.log.advanceStart(2)
  const unsealed = await reopen(made, disk => disk.remove(`/data/${sealsOn(disk)[0]}`))
  assert.equal(sealsOn((await reopen(unsealed)).disk).length, 1)
})
