import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimDisk } from './sim-disk.js'

/** One sector for each letter. */
function sectors(letters: string): Buffer {
  return Buffer.concat([...letters].map(letter => Buffer.alloc(512, letter)))
}

/** The first byte of each sector of the file, with a dash for zeros. */
function lettersOn(disk: SimDisk): string {
  const firstBytes = disk.readFile('/file').filter((_, position) => position % 512 === 0)
  return Buffer.from(firstBytes).toString().replaceAll('\0', '-')
}

function outcomesOfCrashes(disk: SimDisk): string[] {
  return [...new Set(Array.from({ length: 500 }, (_, seed) => lettersOn(disk.crashed(seed))))].sort()
}

function diskWith(letters: string) {
  const disk = new SimDisk()
  disk.replaceFile('/file', sectors(letters))
  return { disk, file: disk.open('/file') }
}

test('a crash keeps any subset of the unsynced sectors, with the old or the new size', () => {
  const { disk, file } = diskWith('a')
  file.writeAt(0, sectors('A'))
  file.append([sectors('B')])
  assert.deepEqual(outcomesOfCrashes(disk), ['A', 'A-', 'AB', 'a', 'a-', 'aB'])
})

test('a disk that keeps the order of writes loses none before one that it has stored', () => {
  const { disk, file } = diskWith('a')
  disk.keepsWriteOrder = true
  file.writeAt(0, sectors('A'))
  file.append([sectors('B')])
  assert(!outcomesOfCrashes(disk).includes('aB'))
})

test('a write beyond the end leaves zeros before it, also where the file was truncated', async () => {
  const { disk, file } = diskWith('abc')
  file.truncate(512)
  file.writeAt(1024, sectors('C'))
  await file.sync()
  assert.deepEqual([lettersOn(disk), outcomesOfCrashes(disk)], ['a-C', ['a-C']])
})

test('the writes of a failed sync survive a kill, but later syncs store only those that were written again', async () => {
  const { disk, file } = diskWith('a')
  file.append([sectors('bc')])
  disk.failAt(1, 'EIO')
  await assert.rejects(file.sync(), { code: 'EIO' })

  const next = disk.killed()
  const reopened = next.open('/file')
  reopened.writeAt(1024, sectors('c'))
  reopened.append([sectors('d')])
  await reopened.sync()
  assert.deepEqual([lettersOn(next), outcomesOfCrashes(next)], ['abcd', ['a-cd']])
})
