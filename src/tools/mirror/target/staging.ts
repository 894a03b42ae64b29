/*
 * Batches are staged: they wait in the mirror's state topic until a checkpoint includes their transactions.
 *
 * A COMMIT marker in a mirrored topic cannot be undone: consumers see the transaction, and compaction drops older
 * values. So we append a marker only when the target has the whole transaction. Some of that transaction may itself
 * still be staged, behind the marker of another transaction that has to wait.
 *
 * In this example, r1 is a record of transaction 1, and C1 is its COMMIT marker. Likewise, r2 and C2 belong to
 * transaction 2. The last checkpoint includes transaction 1, but not transaction 2.
 *
 *                 in the mirrored topic | staged
 *   partition A   r1 C1                 |
 *   partition B   r1 r2                 | C2 C1
 *
 * A failover (a promotion) appends the staged batches and turns C2 into an ABORT marker. Transaction 1 is then
 * committed in both partitions.
 *
 * In the state topic, a record's key is a `ChunkKey` as JSON, and its value holds the staged batches.
 */
import { strict as assert } from 'node:assert'
import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { entryOf, sum } from '../../../base/lists.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { frameBuffer, recycleFrame } from '../../../peers/spare-frames.js'
import { withCommitsAborted } from '../../transfer/markers.js'
import { describeBatch } from '../../transfer/source/same-history.js'
import type { Copy, MirrorTarget } from './mirror-target.js'
import type { CutRow } from './state.js'
import type { CopyId } from './state-log.js'

interface ChunkKey extends CopyId {
  /** The end of the previous chunk of the partition. */
  readonly afterOffset: number
  readonly endOffset: number
}

/** Consecutive batches of one partition. */
export interface Chunk extends Pick<ChunkKey, 'afterOffset' | 'endOffset'> {
  readonly copy: Copy
  readonly records: Uint8Array
}

export function isCommitMarker(bytes: Uint8Array, at: number): boolean {
  return batch.magic(bytes, at) === batch.CURRENT_MAGIC && readControlMarker(bytes, at)?.type === 'COMMIT'
}

export async function stage(target: MirrorTarget, chunks: readonly Chunk[]): Promise<void> {
  const entries = chunks.map(({ copy: { topic, topicId, partition }, afterOffset, endOffset, records }) => {
    const key: ChunkKey = { topic, topicId, partition, afterOffset, endOffset }
    return { key: Buffer.from(JSON.stringify(key)), value: records }
  })
  if (entries.length > 0) await target.staging.append(entries)
  target.stagedBytes += sum(chunks.map(({ records }) => records.length))
}

/** Yields the staged chunks that their copies lack, in order. `stagedAt` is the offset in the state topic. */
export async function* readStaged({ client, staging, copies, signal }: MirrorTarget, to = staging.endOffset) {
  for await (const records of staging.read(client, to, signal)) {
    yield records.flatMap(({ key, value, offset: stagedAt }) => {
      const { afterOffset, endOffset, ...id }: ChunkKey = JSON.parse(Buffer.from(key!).toString())
      const copy = copies.get(nameOf(id))
      if (copy?.topicId !== id.topicId || endOffset <= copy.endOffset) return []
      return [{ copy, afterOffset, endOffset, records: value!, stagedAt }]
    })
  }
}

/**
 * Appends staged batches to their copies. At a COMMIT marker that the last checkpoint does not include, a partition
 * either waits for the next checkpoint, or gets an ABORT marker instead. Resolves with the number of such aborts.
 */
export async function release(target: MirrorTarget, atLateCommit: 'wait' | 'abort'): Promise<number> {
  assert.equal(atLateCommit === 'abort', target.writer.kind === 'promotion', 'only a promotion ends transactions')
  const waiting = new Set<Copy>()
  let neededOffset = target.staging.endOffset
  let releasedBytes = target.stagedBytes
  let aborts = 0
  for await (const chunks of readStaged(target, neededOffset)) {
    const ready = new Map<Copy, Chunk[]>()
    for (const chunk of chunks) {
      const { copy } = chunk
      if (waiting.has(copy)) releasedBytes -= chunk.records.length
      const afterOffset = ready.get(copy)?.at(-1)?.endOffset ?? copy.endOffset
      // A chunk does not follow its copy if the target has lost records. The mirror then fetches all of them again.
      if (waiting.has(copy) || chunk.afterOffset > afterOffset) continue
      const { late, ...next } = divide(chunk, afterOffset, target.state.cuts.get(copy.name), atLateCommit)
      if (next.endOffset > afterOffset) entryOf(ready, copy, () => []).push(next)
      if (atLateCommit === 'abort') aborts += late.size
      else if (late.size > 0) {
        waiting.add(copy)
        releasedBytes -= chunk.records.length
        neededOffset = Math.min(neededOffset, chunk.stagedAt)
      }
    }
    await appendJoined(target, [...ready.values()])
  }
  target.staging.neededOffset = neededOffset
  target.stagedBytes -= releasedBytes
  return aborts
}

/** Returns the batches of a chunk that may follow `afterOffset` now, and the late COMMIT markers that it has met. */
function divide({ copy, records }: Chunk, afterOffset: number, cut: CutRow | undefined, atLate: 'wait' | 'abort') {
  const late = new Set<number>()
  let [start, end, endOffset] = [0, 0, afterOffset]
  for (const at of batch.batchPositions(records)) {
    const offset = batch.baseOffset(records, at)
    const isNew = offset >= afterOffset
    const isInCut = cut !== undefined && offset < cut.endOffset
    if (isNew && isCommitMarker(records, at) && (!isInCut || cut.lateCommits.includes(offset))) late.add(offset)
    if (late.size > 0 && atLate === 'wait') break
    end = at + batch.sizeInBytes(records, at)
    if (isNew) endOffset = describeBatch(records, at).endOffset
    else start = end
  }
  const bytes = Buffer.from(records.buffer, records.byteOffset + start, end - start)
  return { copy, afterOffset, endOffset, records: atLate === 'wait' ? bytes : withCommitsAborted(bytes, late), late }
}

/** Appends each list of consecutive chunks in one write. */
async function appendJoined(target: MirrorTarget, lists: readonly (readonly Chunk[])[]): Promise<void> {
  const toJoin = lists.filter(chunks => chunks.length > 1).flat()
  const buffer = frameBuffer(sum(toJoin.map(({ records }) => records.length)))
  let end = 0
  const joined = lists.map(chunks => {
    if (chunks.length === 1) return chunks[0]!
    const start = end
    for (const { records } of chunks) {
      buffer.set(records, end)
      end += records.length
    }
    return { ...chunks[0]!, endOffset: chunks.at(-1)!.endOffset, records: buffer.subarray(start, end) }
  })
  await target.append(joined)
  recycleFrame(buffer)
}
