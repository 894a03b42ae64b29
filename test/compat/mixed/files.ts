import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestNode } from '../../harness/node.js'

/** The bytes of a batch in a file. */
interface StoredBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly bytes: Buffer
}

/** The files of a partition on one node. */
interface StoredReplica {
  readonly node: TestNode
  readonly batches: readonly StoredBatch[]
  /** The entries of its indexes of aborted transactions. */
  readonly aborted: Buffer
  /** The log start offset in its checkpoint. */
  readonly start: number
}

/** The difference between two replicas of a partition. */
export interface Comparison {
  readonly partition: string
  readonly batches: number
  readonly problems: readonly string[]
}

const METADATA = '__cluster_metadata-0'
const BATCH_OVERHEAD = 12

/**
 * Compares the log files of every partition on all nodes, byte by byte, from the highest log start offset, and their
 * indexes of aborted transactions. Replicas of topics must have the same end offset. The last nodes to stop still write
 * to the metadata log, so there the common part is compared.
 */
export function compareFiles(nodes: readonly TestNode[]): Comparison[] {
  const names = new Map<string, TestNode[]>()
  for (const node of nodes) {
    for (const name of partitionsOf(node)) names.set(name, [...(names.get(name) ?? []), node])
  }
  return [...names].sort().map(([partition, holders]) => {
    const replicas = holders.map(node => storedReplica(node, partition))
    const [first, ...others] = replicas
    const problems: string[] = []
    for (const other of others) problems.push(...differences(first!, other, partition === METADATA))
    return { partition, batches: first?.batches.length ?? 0, problems }
  })
}

/**
 * Whether a node started from a snapshot it got from another one, so that its metadata log does not begin at offset 0.
 */
export function beganWithSnapshot(node: TestNode): boolean {
  const directory = join(node.data, METADATA)
  const files = existsSync(directory) ? readdirSync(directory) : []
  const first = files.filter(file => file.endsWith('.log')).sort()[0] ?? '0'
  return files.some(file => /^0*[1-9]\d*-\d+\.checkpoint$/.test(file)) && Number.parseInt(first, 10) > 0
}

/** The end offsets of a node's snapshots, without the one from formatting. */
export function snapshotsOf(node: TestNode): number[] {
  const directory = join(node.data, METADATA)
  const files = existsSync(directory) ? readdirSync(directory) : []
  return files
    .filter(file => file.endsWith('.checkpoint'))
    .map(file => Number.parseInt(file, 10))
    .filter(offset => offset > 0)
}

function partitionsOf(node: TestNode): string[] {
  // Skip directories of deleted and moved partitions, which have another name until they are removed.
  return node.directories.flatMap(directory => {
    const entries = existsSync(directory) ? readdirSync(directory, { withFileTypes: true }) : []
    return entries.filter(entry => entry.isDirectory() && /-\d+$/.test(entry.name)).map(entry => entry.name)
  })
}

export function storedReplica(node: TestNode, partition: string): StoredReplica {
  const holding = node.directories.filter(directory => existsSync(join(directory, partition)))
  if (holding.length !== 1) throw new Error(`${partition} is in ${holding.length} directories of ${node.name}`)
  const directory = join(holding[0]!, partition)
  const files = readdirSync(directory).sort()
  const segments = files.filter(file => file.endsWith('.log'))
  const batches = segments.flatMap(file => batchesIn(join(directory, file)))
  const indexes = files.filter(file => file.endsWith('.txnindex'))
  const aborted = comparableIndex(Buffer.concat(indexes.map(file => readFileSync(join(directory, file)))))
  const firstOfFiles = Number.parseInt(segments[0] ?? '0', 10)
  return { node, batches, aborted, start: Math.max(firstOfFiles, checkpointed(holding[0]!, partition)) }
}

/**
 * Kafka computes the last stable offset of an entry after a whole append. A follower that gets the next transaction
 * together with the marker stores where that one begins, so even two Kafka replicas differ. Any value after the marker
 * means that no transaction was open.
 */
function comparableIndex(index: Buffer): Buffer {
  const [markerAt, stableAt, entryBytes] = [18, 26, 34]
  for (let at = 0; at + entryBytes <= index.length; at += entryBytes) {
    const afterMarker = index.readBigInt64BE(at + markerAt) + 1n
    if (index.readBigInt64BE(at + stableAt) > afterMarker) index.writeBigInt64BE(afterMarker, at + stableAt)
  }
  return index
}

/** Returns the log start offset from the checkpoint of a log directory; 0 if it does not contain the partition. */
function checkpointed(directory: string, partition: string): number {
  const file = join(directory, 'log-start-offset-checkpoint')
  if (!existsSync(file)) return 0
  const dash = partition.lastIndexOf('-')
  const key = `${partition.slice(0, dash)} ${partition.slice(dash + 1)} `
  const line = readFileSync(file, 'utf8')
    .split('\n')
    .find(one => one.startsWith(key))
  return line === undefined ? 0 : Number(line.slice(key.length))
}

function batchesIn(file: string): StoredBatch[] {
  const content = readFileSync(file)
  const batches: StoredBatch[] = []
  for (let at = 0; at + BATCH_OVERHEAD <= content.length;) {
    const size = BATCH_OVERHEAD + content.readInt32BE(at + 8)
    if (size <= BATCH_OVERHEAD || at + size > content.length) throw new Error(`${file} is incomplete at byte ${at}`)
    const bytes = content.subarray(at, at + size)
    const baseOffset = Number(bytes.readBigInt64BE(0))
    batches.push({ baseOffset, lastOffset: baseOffset + bytes.readInt32BE(23), bytes })
    at += size
  }
  return batches
}

function differences(one: StoredReplica, other: StoredReplica, isMetadata: boolean): string[] {
  const start = Math.max(one.start, other.start)
  const from = (replica: StoredReplica) => replica.batches.filter(batch => batch.lastOffset >= start)
  const [mine, theirs] = [from(one), from(other)]
  const count = isMetadata ? Math.min(mine.length, theirs.length) : Math.max(mine.length, theirs.length)
  if (isMetadata && count === 0) return [`${one.node.name} and ${other.node.name} have no batch in common`]
  for (let index = 0; index < count; index++) {
    const [left, right] = [mine[index], theirs[index]]
    if (left !== undefined && right !== undefined && left.bytes.equals(right.bytes)) continue
    return [
      `batch ${index} from offset ${start}: ${one.node.name} has ${describe(left)}, ${other.node.name} ${describe(right)}`,
    ]
  }
  if (one.aborted.equals(other.aborted)) return []
  return [`${one.node.name} and ${other.node.name} have different indexes of aborted transactions`]
}

function describe(batch: StoredBatch | undefined): string {
  if (batch === undefined) return 'nothing'
  const { bytes, baseOffset, lastOffset } = batch
  const [epoch, crc, attributes] = [bytes.readInt32BE(12), bytes.readUInt32BE(17), bytes.readInt16BE(21)]
  return `[${baseOffset}..${lastOffset} epoch ${epoch} crc ${crc} attributes ${attributes}, ${bytes.length} bytes]`
}
