import assert from 'node:assert/strict'
import { truncateSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { explainOldNode, identifyNodeBuild } from '#src/cli/node-build.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'

test('a build is known by the header and size of its executable, and a launcher also by its time', t => {
  const folder = scratchFolder(t)
  const identify = (buildId: string, size: number, seconds: number) => {
    const path = join(folder, 'node')
    writeFileSync(path, buildId.padStart(900))
    truncateSync(path, size)
    utimesSync(path, seconds, seconds)
    return identifyNodeBuild(path)
  }
  const whole = identify('a', 90e6, 1000)
  assert.ok(whole?.startsWith(`${process.version}-`))
  assert.equal(identify('a', 90e6, 2000), whole)
  assert.notEqual(identify('b', 90e6, 1000), whole)
  assert.notEqual(identify('a', 90e6 + 1, 1000), whole)
  assert.equal(identify('a', 20_000, 1000), identify('a', 20_000, 1000))
  assert.notEqual(identify('a', 20_000, 1000), identify('a', 20_000, 2000))
})

test('an executable that cannot be read has no known build', () => {
  assert.equal(identifyNodeBuild(tmpdir()), null)
  assert.equal(identifyNodeBuild(join(tmpdir(), 'no', 'such', 'node')), null)
})

test('versions of Node.js that are too old are refused by name', () => {
  for (const old of ['18.20.8', '20.18.3', '21.7.3', '22.1.0']) assert.ok(explainOldNode(old)?.includes(old), old)
  for (const version of ['20.19.0', '22.2.0', '23.0.0', '26.15.1']) assert.equal(explainOldNode(version), null)
})
