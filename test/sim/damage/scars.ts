import * as batch from '#protocol/records/batch.js'
import { entryOf } from '#src/base/lists.js'
import type { LoggedBatch } from '../checkers/logs.js'

/** The length of a batch's head: the bytes from its start to the end of its checksum field. */
const HEAD_BYTES = 21

/** The bytes of a segment before and after a fault, from the start of the file to the end of the last damaged batch. */
interface Scar {
  readonly before: Buffer
  readonly after: Buffer
}

/**
 * Remembers how faults have changed segments, so that the checkers can tell these changes ("scars") from a node's own
 * writes. A scar is recognized by its bytes and never forgotten, because a power failure may undo a repair.
 */
export class Scars {
  /** The scars of each file, keyed by `<node> <path>`, oldest first. */
  readonly #scars = new Map<string, Scar[]>()
  /**
   * The first bytes of each batch in which a fault has changed a header field that the CRC does not cover. Such a batch
   * may still pass its CRC check. Each is prefixed with its partition, because another partition may have the same marker
   * at that very offset.
   */
  readonly #forgedHeads = new Set<string>()

  /**
   * Records that a fault has changed a segment from `before` to `content`. `batches` are the damaged batches, in order.
   * If the file was shortened, we pad it with zeros, as the node's next append would. A scar of only a few zeros would
   * match an intact file too.
   */
  add(nodeId: number, path: string, before: Buffer, content: Buffer, batches: readonly LoggedBatch[]): void {
    const length = batches.at(-1)?.end ?? 0
    if (length === 0 || before.length === 0) return
    const after = Buffer.concat([content], length)
    entryOf(this.#scars, `${nodeId} ${path}`, () => []).push({ before: Buffer.concat([before], length), after })
    for (const { end, size, crc } of batches) {
      const at = end - size
      const head = headAt(after, at)
      if (end <= before.length && batch.storedCrc(after, at) === crc && head !== headAt(before, at))
        this.#forgedHeads.add(`${partitionAt(path)} ${head}`)
    }
  }

  /**
   * Is called when compaction has written a file. If a fault had once swapped a later segment into that file, merging
   * the two gives the very bytes of the scar. They are the node's own from now on.
   */
  compacted(nodeId: number, path: string, content: Buffer): void {
    const isValid = this.intactPart(partitionAt(path), content).length === content.length
    if (isValid && !this.undo(nodeId, path, content).equals(content)) this.#scars.delete(`${nodeId} ${path}`)
  }

  /** Returns the content of a segment as its node wrote it, by reverting the changes that faults have made. */
  undo(nodeId: number, path: string, content: Buffer): Buffer {
    let bytes = content
    for (const { before, after } of this.#scars.get(`${nodeId} ${path}`)?.toReversed() ?? []) {
      const length = Math.min(bytes.length, after.length)
      if (!bytes.subarray(0, length).equals(after.subarray(0, length))) continue
      bytes = Buffer.concat([before.subarray(0, length), bytes.subarray(length)])
    }
    return bytes
  }

  /** Returns the leading batches of `bytes`, up to the first one that is incomplete or damaged. */
  intactPart(partition: string, bytes: Buffer): Buffer {
    let at = 0
    while (isWholeAt(bytes, at) && !this.#forgedHeads.has(`${partition} ${headAt(bytes, at)}`))
      at += batch.sizeInBytes(bytes, at)
    return bytes.subarray(0, at)
  }
}

/** Whether a file has this batch, unchanged and where it was written. */
export function isIntactIn(bytes: Buffer, { end, size, baseOffset, leaderEpoch, crc }: LoggedBatch): boolean {
  const at = end - size
  if (!isWholeAt(bytes, at) || batch.sizeInBytes(bytes, at) !== size || batch.storedCrc(bytes, at) !== crc) return false
  return batch.baseOffset(bytes, at) === baseOffset && batch.partitionLeaderEpoch(bytes, at) === leaderEpoch
}

/** Whether all bytes belong to complete batches whose checksums match. */
export function hasChecksums(bytes: Buffer): boolean {
  let at = 0
  while (isWholeAt(bytes, at)) at += batch.sizeInBytes(bytes, at)
  return at === bytes.length
}

function isWholeAt(bytes: Buffer, at: number): boolean {
  if (at + batch.BATCH_HEADER_BYTES > bytes.length || batch.magic(bytes, at) !== batch.CURRENT_MAGIC) return false
  const size = batch.sizeInBytes(bytes, at)
  return size >= batch.BATCH_HEADER_BYTES && at + size <= bytes.length && batch.hasValidCrc(bytes, at)
}

function partitionAt(path: string): string {
  return path.split('/').at(-2)!
}

function headAt(bytes: Buffer, at: number): string {
  return bytes.toString('latin1', at, at + HEAD_BYTES)
}
