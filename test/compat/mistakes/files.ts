/** Files whose names are used again, and log directories that are damaged or missing at the start. */

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { addressOf, codecOfFirstBatch, fetchBody, frameOf } from '../../harness/wire.js'
import { eventually } from '../../support/wait.js'
import { exited, PATIENCE_MS, type Scenario, type Site } from './site.js'

/** Where the records begin in the response to `fetchBody` for the topic t. */
const RECORDS_AT = 53

async function stalledConsumer(site: Site): Promise<void> {
  await site.install(1, { 'log.cleaner.backoff.ms': '100', 'log.initial.task.delay.ms': '0' })
  await site.start()
  await site.ottla('topics create t -p 1 -c cleanup.policy=compact -c min.cleanable.dirty.ratio=0 -c segment.ms=1')
  const node = site.node(1)
  const segment = () => readFileSync(join(node.data, 't-0', '00000000000000000000.log'))
  // Replaces all values, and waits until compaction has put them into the first segment.
  const overwrite = async (letter: string): Promise<void> => {
    const lines = Array.from({ length: 24 }, (_, key) => `${key}:${letter.repeat(1 << 19)}${key}!\n`)
    await site.ottla('produce t --key-separator :', { input: lines.join('') })
    await site.ottla('produce t -k last', { input: 'rolls the segment\n' })
    await eventually(async () => assert(segment().includes(`${letter}23!`), 'no compaction'), PATIENCE_MS)
  }
  await overwrite('a')
  // The first fetch opens the file, and gets a copy of the records. Only later ones are sent from the file.
  await codecOfFirstBatch(node.address, 't', 0)
  const located = segment()
  const socket = connect(addressOf(node.address))
  try {
    socket.write(frameOf(1, 4, fetchBody('t', 0, located.length)))
    await once(socket, 'readable')
    for (const letter of 'bcd') await overwrite(letter)
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of socket) {
      chunks.push(chunk)
      bytes += chunk.length
      if (bytes >= 4 + chunks[0]!.readInt32BE(0)) break
    }
    const records = Buffer.concat(chunks).subarray(RECORDS_AT)
    const wrongAt = records.findIndex((byte, at) => byte !== located[at])
    const promised = chunks[0]!.readInt32BE(RECORDS_AT - 4)
    assert.equal(wrongAt, -1, `byte ${wrongAt} of ${promised} is not the one that was located`)
    assert(promised >= 4 << 20, `a response of ${promised} bytes may fit into the socket`)
  } finally {
    socket.destroy()
  }
}

/** Leaves a stopped node with the topic `first` in its first directory, and `second` in the other one. */
async function fillTwoDirectories(site: Site) {
  await site.install(1)
  const node = site.node(1)
  const path = `${node.data}-second`
  node.properties['log.dirs'] = `${node.data},${path}`
  await site.start()
  await site.ottla('topics create first second -p 1')
  const [first, second] = [await site.produce('first', 10), await site.produce('second', 10)]
  await site.stop()
  assert(existsSync(join(path, 'second-0')))
  return { node, path, first, second }
}

/** Each of `damages` puts something in the place of the second directory, for one start. */
async function damagedDirectory(site: Site, damages: readonly ((path: string) => void)[]): Promise<void> {
  const { node, path, first, second } = await fillTwoDirectories(site)
  renameSync(path, `${path}.away`)
  for (const damage of damages) {
    damage(path)
    await site.start()
    await site.expectRecords('first', first)
    assert.match(
      (await site.attempt('doctor')).stdout,
      /node\s+1\s+with\s+the\s+log\s+directory\s+\S+-second\s+has\s+failed\s/,
    )
    await site.stop()
    assert.deepEqual([await exited(node), existsSync(join(node.data, 'second-0'))], [0, false])
    rmSync(path, { recursive: true })
  }
  renameSync(`${path}.away`, path)
  await site.start()
  await site.expectRecords('second', second)
}

async function missingDirectory(site: Site): Promise<void> {
  const { node, path, first, second } = await fillTwoDirectories(site)
  const both = node.properties['log.dirs']
  for (const logDirs of [node.data, both]) {
    renameSync(path, `${path}.away`)
    mkdirSync(path)
    node.properties['log.dirs'] = logDirs
    await site.start()
    await site.expectRecords('first', first)
    const { code } = await site.attempt('produce second --timeout 2s', { input: 'too early\n' })
    assert.notEqual(code, 0, 'the empty replica leads')
    await site.stop()
    // A second start must not take the new, empty log for the replica.
    await site.start()
    await site.stop()
    rmSync(path, { recursive: true })
    renameSync(`${path}.away`, path)
    node.properties['log.dirs'] = both
    await site.start()
    await site.expectRecords('second', second)
    await site.stop()
  }
}

async function damagedFirstDirectory(site: Site): Promise<void> {
  await site.install()
  const node = site.node(1)
  const path = `${node.data}-first`
  Object.assign(node.properties, { 'log.dirs': `${path},${node.data}`, 'metadata.log.dir': node.data })
  await site.start()
  await site.ottla('topics create t -p 1')
  const before = await site.produce('t', 10, 'before')
  await site.stop(1)
  const file = join(path, 'meta.properties')
  const content = readFileSync(file)
  writeFileSync(file, 'garbled')
  await site.start(1)
  const during = await site.produce('t', 10, 'during')
  await site.stop(1)
  assert(!existsSync(join(node.data, 't-0')))
  writeFileSync(file, content)
  await site.start(1)
  const segment = join(path, 't-0', '00000000000000000000.log')
  await eventually(async () => assert(readFileSync(segment).includes('during-9'), 'node 1 is behind'), PATIENCE_MS)
  await site.expectRecords('t', [...before, ...during])
}

export const fileScenarios: readonly Scenario[] = [
  { name: 'a consumer that stalls during compactions gets no bytes of another file', run: stalledConsumer },
  {
    name: 'a node starts if its second directory is a file, or its meta.properties cannot be read',
    run: site =>
      damagedDirectory(site, [
        path => writeFileSync(path, ''),
        path => mkdirSync(join(path, 'meta.properties'), { recursive: true }),
      ]),
  },
  {
    name: 'a node starts if its second directory is a broken link, or its lock file cannot be opened',
    isLong: true,
    run: site =>
      damagedDirectory(site, [
        path => symlinkSync(`${path}.nowhere`, path),
        path => symlinkSync(path, path),
        path => mkdirSync(join(path, '.lock'), { recursive: true }),
      ]),
  },
  {
    name: 'all records are back after a directory was left out of log.dirs, or not mounted',
    isLong: true,
    run: missingDirectory,
  },
  {
    name: 'a voter starts without its first directory, and catches up later',
    isLong: true,
    run: damagedFirstDirectory,
  },
]
