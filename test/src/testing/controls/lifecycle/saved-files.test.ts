import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { saveFiles } from '#src/testing/controls/lifecycle/saved-files.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { scratchFolder } from '../../../../support/system/scratch-folder.js'

test('a reset deletes only the files of the broker, and follows no link', async t => {
  const path = scratchFolder(t)
  await using kafka = await startBroker({ dataDirectory: `${path}/data`, topics: ['kept'] })
  await kafka.createTopics(['gone'])
  mkdirSync(`${path}/outside`)
  symlinkSync(`${path}/outside`, `${path}/data/linked-0`)
  const foreign = ['data/notes.txt', 'data/kept-0/notes.txt', `outside/${'0'.repeat(20)}.log`]
  for (const name of foreign) writeFileSync(`${path}/${name}`, name)
  await kafka.reset()
  for (const name of foreign) assert.equal(readFileSync(`${path}/${name}`, 'utf8'), name)
  assert.equal(existsSync(`${path}/data/gone-0`), false)
})

test('data beyond the limit is refused', t => {
  const path = scratchFolder(t)
  writeFileSync(`${path}/meta.properties`, Buffer.alloc(2 ** 21))
  assert.throws(() => saveFiles(nodeDisk(), [path], 2 ** 20), /has 2 MiB; a snapshot holds at most 1 MiB/)
})
