import assert from 'node:assert/strict'
import { constants } from 'node:os'
import { type TestContext, test } from 'node:test'
import { isDiskError } from '#storage/disk.js'
import { codeOf, kindOf, remedyFor } from '#storage/file-errors.js'
import { setAsideName } from '#storage/set-aside/entry.js'
import { isSystemEntry } from '#storage/system-entries.js'
import { SimDisk } from '../support/disks/sim-disk.js'
import { configOf, names, put, restarted, rig, startMs, topicId, values } from './support.js'

const REFUSALS = 'ENOTEMPTY EEXIST EBUSY ETXTBSY EMFILE ENFILE ENOMEM EAGAIN EINTR ESTALE EPERM EACCES ENOSPC EDQUOT'
const errorOf = (code: string): Error => Object.assign(new Error(`${code}: simulated`), { code })

/** Makes the removal of matching paths fail, until the returned function is called. */
function refuseRemovals(t: TestContext, disk: SimDisk, pattern: RegExp, code: string): () => void {
  const remove = disk.remove.bind(disk)
  const { mock } = t.mock.method(disk, 'remove', (path: string) => {
    if (pattern.test(path)) throw errorOf(code)
    remove(path)
  })
  return () => mock.restore()
}

/** A directory with the leftovers of a crash, whose removal fails with `code`. */
async function withLeftovers(t: TestContext, mode: 'inline' | 'queued', code: string) {
  const disk = new SimDisk('posix')
  const first = rig({}, disk)
  put(first.log, ['kept'])
  await first.directory.close(1, () => null)
  const paths = [`/data/old-0.${'0'.repeat(32)}-delete`, `/data/events-0/${'0'.repeat(20)}.log.deleted`]
  disk.makeDirectory(paths[0]!)
  for (const path of [paths[1]!, '/data/events-0/partition.metadata.tmp']) disk.open(path, { create: true }).close()
  const allow = refuseRemovals(t, disk, /(delete|deleted|metadata\.tmp)$/, code)
  return { ...rig({}, disk, startMs, mode), paths, allow }
}

for (const mode of ['inline', 'queued'] as const) {
  for (const code of REFUSALS.split(' ')) {
    test(`${mode}: a removal that fails with ${code} is reported once, and tried until it succeeds`, async t => {
      const { disk, directory, log, failures, paths, allow } = await withLeftovers(t, mode, code)
      const { removals } = directory
      const refused: string[] = []
      removals.onRefused = path => refused.push(path)
      const pauses: number[] = []
      while (pauses.length < 70) {
        const nowMs = removals.nextDueMs
        await removals.removeDue(nowMs)
        pauses.push((removals.nextDueMs - nowMs) / 1000)
      }
      assert.deepEqual([...new Set(pauses)], [1, 2, 4, 8, 16, 32, 60])
      put(log, ['new'])
      await log.sync()

      allow()
      await removals.removeDue(removals.nextDueMs)
      assert.deepEqual(
        { left: paths.filter(path => disk.exists(path)), refused: refused.sort(), failures, values: values(log) },
        { left: [], refused: paths.toSorted(), failures: [], values: ['kept', 'new'] },
      )
    })
  }

  for (const code of ['EIO', 'EROFS']) {
    test(`${mode}: the removal of a deleted topic that fails with ${code} takes the directory offline`, async t => {
      const { disk, directory, log, failures } = rig({ fileDeleteDelayMs: 0 }, new SimDisk('posix'), startMs, mode)
      refuseRemovals(t, disk, /-delete$/, code)
      directory.deleteLog(log, startMs)
      await assert.rejects(directory.removals.removeDue(startMs), { code: 'KAFKA_STORAGE_ERROR' })
      assert.equal(failures.length, 1)
    })
  }

  test(`${mode}: a live segment that cannot be removed takes the directory offline`, async t => {
    const { disk, directory, log, failures } = rig({}, new SimDisk('posix'), startMs, mode)
    refuseRemovals(t, disk, /\.log$/, 'EPERM')
    await assert.rejects(async () => {
      log.state.environment.guarded('removing', () => log.state.active.removeFiles())
      await directory.io.whenAllWritten()
    })
    assert.equal(failures.length, 1)
  })
}

test('a start that meets EIO on a leftover fails', async t => {
  await assert.rejects(withLeftovers(t, 'inline', 'EIO'), { code: 'KAFKA_STORAGE_ERROR' })
})

test('one incomplete set-aside entry that cannot be removed does not keep the others', async t => {
  const { disk, directory } = rig({}, new SimDisk('posix'))
  for (const name of ['a-0.1.part', 'b-0.1.part']) disk.makeDirectory(`/data/${setAsideName}/${name}`)
  refuseRemovals(t, disk, /a-0/, 'ENOTEMPTY')
  await directory.setAside.refresh()
  await assert.rejects(directory.setAside.removeIncomplete(), { code: 'ENOTEMPTY' })
  assert.deepEqual(names(disk, `/data/${setAsideName}`), ['a-0.1.part'])
})

test('where names are short, a long topic name is refused, and every stored topic can be deleted', t => {
  const disk = new SimDisk('posix')
  for (const method of ['fileSize', 'makeDirectory', 'rename'] as const) {
    const real = disk[method].bind(disk) as (...paths: string[]) => never
    t.mock.method(disk, method, (...paths: string[]) => {
      if (/[^/]{144}/.test(paths.join('/'))) throw errorOf('ENAMETOOLONG')
      return real(...paths)
    })
  }
  const { directory, failures } = rig({}, disk)
  const create = (length: number) =>
    directory.create({ topic: 't'.repeat(length), partition: 0, topicId, config: configOf(), nowMs: startMs })
  assert.throws(() => create(142), /allows only 143 bytes in a name/)
  directory.deleteLog(create(141), startMs)
  assert.deepEqual(failures, [])
})

test('what file systems and file managers leave in a directory is neither read nor removed', async () => {
  const first = rig({}, new SimDisk('posix'))
  put(first.log, ['kept'])
  const files = ['.nfs000000000abc000100000002', '.fuse_hidden0000000300000001', '.smbdeleteAAA1', '.DS_Store']
  const folders = ['lost+found', '.snapshot', '.snapshots']
  for (const folder of ['/data', '/data/events-0']) {
    for (const name of files) first.disk.writeFile(`${folder}/${name}`, Buffer.from('foreign'))
    for (const name of folders) first.disk.makeDirectory(`${folder}/${name}`)
  }
  const { disk, log, report } = await restarted(first)
  assert.deepEqual({ values: values(log), ignored: report.ignored }, { values: ['kept'], ignored: [] })
  const found = disk.list('/data/events-0').filter(isSystemEntry)
  assert.deepEqual(
    found.map(({ name }) => name),
    [...files, ...folders].sort(),
  )
  assert.equal(isSystemEntry({ name: '.nfs-0', isDirectory: true }), false, 'a topic may be called .nfs')
})

test('errors that libuv reports only by number are errors of the disk, with their names', () => {
  for (const name of ['EDQUOT', 'ESTALE', 'ENOLCK'] as const) {
    const errno = -constants.errno[name]
    for (const fields of [{ code: 'UNKNOWN', errno }, { code: `Unknown system error ${errno}` }]) {
      const error = Object.assign(new Error('unknown error'), fields)
      assert.deepEqual({ code: codeOf(error), isDisk: isDiskError(error) }, { code: name, isDisk: true })
    }
  }
  assert.equal(isDiskError(Object.assign(new Error('of Windows'), { code: 'UNKNOWN', errno: -4094 })), true)
  assert.equal(isDiskError(Object.assign(new Error('of Kafka'), { code: 'UNKNOWN_TOPIC_OR_PARTITION' })), false)
  assert.equal(kindOf(new Error('a bug')), 'other')
})

test('an error that is no fault of the disk has its own remedy', () => {
  const codes = 'EBUSY EMFILE ENOMEM ESTALE ENOLCK EPERM EDQUOT EMLINK EFBIG ENOTSUP'.split(' ')
  assert.equal(new Set([...codes, 'EIO'].map(code => remedyFor(errorOf(code)))).size, codes.length + 1)
})
