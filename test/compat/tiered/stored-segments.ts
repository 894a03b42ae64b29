/** Reads both layouts of a store without the code under test. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { batchPositions, isControl } from '#protocol/records/batch.js'

/** The files of a segment in `LocalTieredStorage`, by the names of the indexes in a manifest. */
const SUFFIXES = {
  offset: 'index',
  timestamp: 'timeindex',
  producerSnapshot: 'snapshot',
  leaderEpoch: 'leader_epoch_checkpoint',
  transaction: 'txnindex',
} as const
const SNAPSHOT_HEADER_BYTES = 10
const SNAPSHOT_ENTRY_BYTES = 46

export interface StoredFile {
  readonly topic: string
  readonly topicId: string
  readonly partition: string
  /** `<start offset>-<segment id>.<suffix>` */
  readonly name: string
  readonly content: Buffer
}

interface Manifest {
  readonly segmentIndexes: Record<keyof typeof SUFFIXES, { readonly position: number; readonly size: number } | null>
}

function pathsIn(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
  return entries.filter(entry => entry.isFile()).map(entry => join(entry.parentPath, entry.name))
}

/** The files of Kafka's `LocalTieredStorage`. */
export function filesOfKafka(folder: string): StoredFile[] {
  return pathsIn(folder).map(path => {
    const [, topic = '', partition = '', topicId = ''] = /^(.+)-(\d+)-(.{22})$/.exec(basename(dirname(path)))!
    return { topic, topicId, partition, name: basename(path), content: readFileSync(path) }
  })
}

/** The segments of a bucket in the layout of Aiven's plugin, as the files that `LocalTieredStorage` would have. */
export function filesOfOttla(folder: string): StoredFile[] {
  return pathsIn(folder).flatMap(path => {
    const found = /([^/]+)-([^/]{22})\/(\d+)\/([^/]+)\.log$/.exec(path)
    if (found === null) return []
    const [, topic = '', topicId = '', partition = '', name = ''] = found
    const file = (suffix: string, content: Buffer) => ({
      topic,
      topicId,
      partition,
      name: `${name}.${suffix}`,
      content,
    })
    const read = (suffix: string) => readFileSync(path.replace(/log$/, suffix))
    const { segmentIndexes } = JSON.parse(read('rsm-manifest').toString()) as Manifest
    const indexes = Object.entries(segmentIndexes).flatMap(([index, place]) => {
      if (place === null) return []
      const content = read('indexes').subarray(place.position, place.position + place.size)
      return [file(SUFFIXES[index as keyof typeof SUFFIXES], content)]
    })
    return [file('log', read('log')), ...indexes]
  })
}

export function writeForKafka(files: readonly StoredFile[], folder: string): void {
  for (const { topic, topicId, partition, name, content } of files) {
    const directory = join(folder, `${topic}-${partition}-${topicId}`)
    mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, name), content)
  }
}

/** The content of each file in hex, by a name without ids. The times of transaction markers are left out. */
export function comparable(files: readonly StoredFile[]): Record<string, string> {
  const entries = files.map(({ topic, partition, name, content }) => {
    const [, offset, suffix] = /^(\d+)-.{22}\.(.+)$/.exec(name)!
    const bytes = Buffer.from(content)
    const text = suffix === 'snapshot' ? snapshotText(bytes) : suffix === 'log' ? logText(bytes) : bytes.toString('hex')
    return [`${topic}-${partition} ${Number(offset)}.${suffix}`, text] as const
  })
  return Object.fromEntries(entries)
}

function logText(bytes: Buffer): string {
  for (const at of batchPositions(bytes)) {
    // The checksum, and the first and the largest timestamp.
    if (isControl(bytes, at)) bytes.fill(0, at + 17, at + 21).fill(0, at + 27, at + 43)
  }
  return bytes.toString('hex')
}

/** Kafka writes the producers in the order of a hash table. */
function snapshotText(bytes: Buffer): string {
  const entries: string[] = []
  for (let at = SNAPSHOT_HEADER_BYTES; at < bytes.length; at += SNAPSHOT_ENTRY_BYTES) {
    entries.push(bytes.fill(0, at + 26, at + 34).toString('hex', at, at + SNAPSHOT_ENTRY_BYTES))
  }
  return [bytes.fill(0, 2, 6).toString('hex', 0, SNAPSHOT_HEADER_BYTES), ...entries.sort()].join(' ')
}
