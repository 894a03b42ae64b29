import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { loadConfig } from '#src/cli/node/load-config.js'
import { expectMounted } from '#src/metadata/format/mount-points.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

test('only the top of a file system is a mount point', { skip: process.platform !== 'linux' }, () => {
  const expect = (point: string) => expectMounted(nodeDisk(), [point], `${point}/data`)
  for (const point of ['/', '/proc', '/proc/']) expect(point)
  for (const point of ['/proc/self', '/proc/missing', '/proc/version']) assert.throws(() => expect(point), /mounted/)
})

test('a mount point without a log directory is refused', () => {
  const loaded = loadConfig(undefined, { override: { 'log.dirs': '/disk10/data', 'log.dir.mount.points': '/disk1' } })
  assert.match(loaded.ok ? '' : loaded.lines.join(), /No log directory is in \/disk1/)
})

test('start and format write nothing while a disk of a new node is missing', t => {
  const folder = scratchFolder(t)
  mkdirSync(join(folder, 'two'))
  const options = [`log.dirs=${folder}/one,${folder}/two/data`, `log.dir.mount.points=${folder}/two`]
  const flags = options.flatMap(option => ['--override', option])
  for (const command of [['format', '--cluster-id', 'MkU3OEVBNTcwNTJENDM2Qg'], ['start']]) {
    const args = ['dist/bundle/main.cjs', ...command, 'config/broker-1.properties', ...flags]
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })
    assert.match(stderr, /no working disk is mounted at .*two\. /)
    assert.equal(status, 1)
    assert.deepEqual(readdirSync(folder, { recursive: true }), ['two'])
  }
})
