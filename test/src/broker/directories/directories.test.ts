import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { suggestRemedy } from '#src/broker/directories/directories.js'
import { markRestoring } from '#storage/meta-properties.js'
import { diskError } from '../../../storage/log/support.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { startVirtualNode } from '../../../support/virtual-node.js'

const OPTIONS = { 'log.dirs': '/one,/two', 'metadata.log.dir': '/metadata' }

/** The disk of a node with one partition in each directory. All is synced, so `crashed` returns a full copy. */
async function usedDisk(t: TestContext): Promise<SimDisk> {
  const disk = new SimDisk('posix')
  const { ask, connect, broker } = await startVirtualNode(t, OPTIONS, disk)
  const topics = [{ name: 't', numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }]
  await ask(connect(), CreateTopics, 5, { topics, timeoutMs: 1000, validateOnly: false })
  await Promise.all([...broker.parts!.broker!.replicas.partitions()].map(({ log }) => log.sync()))
  broker.abandon()
  return disk
}

/** Starts the node, and returns the partitions of each directory; null for one that is offline. */
async function start(t: TestContext, disk: SimDisk, options: Record<string, string> = {}) {
  const { ask, connect } = await startVirtualNode(t, { ...OPTIONS, ...options }, disk)
  const { results } = await ask(connect(), DescribeLogDirs, 4, { topics: null })
  return results.map(({ errorCode, topics }) =>
    errorCode === 0 ? topics.flatMap(({ partitions }) => partitions.map(one => one.partitionIndex)) : null,
  )
}

type Damage = (disk: SimDisk, path: string) => void

function refusing(call: 'readFile' | 'lock' | 'list', code: string): Damage {
  return (disk, path) => {
    const real = disk[call].bind(disk)
    const error = Object.assign(new Error(`${code}: ${path}`), { code })
    Object.assign(disk, { [call]: (at: string) => (at.startsWith(path) ? assert.fail(error) : real(at)) })
  }
}

function withProperties(text: string): Damage {
  return (disk, path) => disk.replaceFile(`${path}/meta.properties`, Buffer.from(text))
}

const DAMAGES: Record<string, Damage> = {
  'may not be read': refusing('readFile', 'EACCES'),
  'is read-only': refusing('lock', 'EROFS'),
  'has no locks': refusing('lock', 'ENOLCK'),
  'has an empty meta.properties': withProperties(''),
  'has a garbled meta.properties': withProperties('\0\0\0'),
  'has half a meta.properties': withProperties('version=1\n'),
  'has logs but no meta.properties': (disk, path) => disk.remove(`${path}/meta.properties`),
}

for (const [how, damage] of Object.entries(DAMAGES)) {
  test(`a directory that ${how} is offline, unless it has the metadata or is the last`, async t => {
    const used = await usedDisk(t)
    const damaged = (...paths: string[]): SimDisk => {
      const disk = used.crashed(1)
      for (const path of paths) damage(disk, path)
      return disk
    }
    const disk = damaged('/one')
    assert.deepEqual(await start(t, disk), [null, [1]])
    const repaired = disk.killed()
    repaired.replaceFile('/one/meta.properties', damaged().readFile('/one/meta.properties'))
    assert.deepEqual(await start(t, repaired), [[0], [1]])
    await assert.rejects(start(t, damaged('/metadata')), /\/metadata/)
    await assert.rejects(start(t, damaged('/one', '/two')), /no directory of log.dirs can be used.*\/one.*\/two/)
  })
}

test('a directory that cannot be listed is offline', async t => {
  const disk = await usedDisk(t)
  refusing('list', 'EIO')(disk, '/two')
  assert.deepEqual(await start(t, disk), [[0], null])
})

test('a directory of another process, of another cluster or of a running restore ends the start', async t => {
  const used = await usedDisk(t)
  const mistakes: [Damage, RegExp][] = [
    [(disk, path) => disk.lock(`${path}/.lock`), /is locked/],
    [withProperties('version=1\nnode.id=1\ncluster.id=other\n'), /belongs to cluster other/],
    [(disk, path) => markRestoring(disk, path, 'other'), /restore that has not finished/],
  ]
  for (const [mistake, message] of mistakes) {
    const disk = used.crashed(1)
    mistake(disk, '/two')
    await assert.rejects(start(t, disk), message)
    assert.notEqual(disk.lock('/one/.lock'), null)
  }
})

test('the remedy for a failed log directory depends on the error code', () => {
  const remedy = (code: string) =>
    suggestRemedy(new Error('failed', { cause: Object.assign(new Error(code), { code }) }))
  assert.match(remedy('ENOSPC'), /Free space/)
  assert.match(remedy('EMFILE'), /ulimit -n/)
  assert.match(remedy('EROFS'), /write/)
  assert.match(remedy('EIO'), /Repair the disk/)
  assert.match(suggestRemedy(new Error('failed')), /Repair the disk/)
})

/** Starts the node with a mount point for each directory. Nothing is mounted at `missing`. */
function startWithout(t: TestContext, disk: SimDisk, ...missing: string[]) {
  Object.assign(disk, { isMountPoint: (path: string) => !missing.includes(path) })
  return start(t, disk, { 'log.dir.mount.points': '/one,/two/,/metadata' })
}

test('a directory whose disk is not mounted is offline and stays empty, until the disk is back', async t => {
  const disk = (await usedDisk(t)).crashed(1)
  disk.rename('/one', '/unmounted')
  disk.makeDirectory('/one')
  assert.deepEqual(await startWithout(t, disk, '/one'), [null, [1]])
  assert.deepEqual(disk.list('/one'), [])
  const back = disk.killed()
  back.removeDirectory('/one')
  back.rename('/unmounted', '/one')
  assert.deepEqual(await startWithout(t, back), [[0], [1]])
})

/** The disk of a stopped node whose directory /one, with partition 0, has given way to an empty folder. */
async function withoutFirst(t: TestContext): Promise<SimDisk> {
  const disk = (await usedDisk(t)).crashed(1)
  disk.rename('/one', '/unmounted')
  disk.makeDirectory('/one')
  return disk
}

test('without any config, an empty folder in place of a disk with replicas is not formatted', async t => {
  let disk = await withoutFirst(t)
  for (const _ of ['first start', 'second start']) {
    assert.deepEqual(await start(t, disk), [null, [1]])
    assert.deepEqual(disk.list('/one'), [])
    disk = disk.killed()
  }
  disk.removeDirectory('/one')
  disk.rename('/unmounted', '/one')
  assert.deepEqual(await start(t, disk), [[0], [1]])
})

test('a new disk that is mounted in place of the old one is formatted', async t => {
  const disk = Object.assign(await withoutFirst(t), { isMountPoint: (path: string) => ['/', '/one'].includes(path) })
  await start(t, disk)
  assert.ok(disk.exists('/one/meta.properties'))
})

test('the file system underneath is not taken for a new disk', async t => {
  const disk = Object.assign(await withoutFirst(t), { isMountPoint: (path: string) => path === '/' })
  assert.deepEqual(await start(t, disk), [null, [1]])
})

test('an added directory is formatted', async t => {
  assert.deepEqual(await start(t, (await usedDisk(t)).crashed(1), { 'log.dirs': '/one,/two,/three' }), [[0], [1], []])
})

test('a new node does not start while a disk of /etc/fstab is not mounted', async t => {
  const withFstab = (line: string, mounted: string[]): SimDisk => {
    const disk = new SimDisk('posix')
    disk.makeDirectory('/etc')
    disk.writeFile('/etc/fstab', Buffer.from(`/dev/sda / ext4 defaults 0 1\n/dev/sdc /other xfs nofail\n${line}\n`))
    return Object.assign(disk, { isMountPoint: (path: string) => ['/', ...mounted].includes(path) })
  }
  const options = { 'log.dirs': '/disk/data', 'metadata.log.dir': '/disk/data' }
  const line = 'UUID=1234\t/disk  ext4 nofail 0 2'
  const unmounted = withFstab(line, [])
  await assert.rejects(start(t, unmounted, options), /lists for \/disk is not mounted/)
  assert.equal(unmounted.exists('/disk'), false)
  for (const disk of [withFstab(line, ['/disk']), withFstab(`#${line}`, []), withFstab('/srv /disk none bind', [])])
    assert.deepEqual(await start(t, disk, options), [[]])
})

test('files that lie underneath a mount point are not used', async t => {
  assert.deepEqual(await startWithout(t, (await usedDisk(t)).crashed(1), '/one'), [null, [1]])
})

test('a node does not start without the disk of its metadata, or without any disk for data', async t => {
  const used = await usedDisk(t)
  const disk = used.crashed(1)
  disk.removeDirectory('/metadata')
  await assert.rejects(startWithout(t, disk, '/metadata'), /no working disk is mounted at \/metadata/)
  assert.equal(disk.exists('/metadata'), false)
  await assert.rejects(startWithout(t, used.crashed(1), '/one', '/two/'), /no directory of log.dirs can be used/)
})

test('a node stops although its metadata directory fails while it is closed', async t => {
  const disk = new SimDisk('posix')
  const { broker, clock, logger } = await startVirtualNode(t, { ...OPTIONS, 'log.dir.io.mode': 'inline' }, disk)
  const writeFile = disk.writeFile.bind(disk)
  disk.writeFile = (path, content) => {
    if (path.startsWith('/metadata/')) throw diskError('EIO')
    writeFile(path, content)
  }
  await Promise.all([broker.stop(), clock.advance(1000)])
  assert.ok(logger.lines.some(({ message }) => message === 'a log directory was not closed cleanly'))
})
