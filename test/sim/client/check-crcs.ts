import { ErrorCode } from '#protocol/errors.js'
import { Fetch, type FetchRequest, type FetchResponse } from '#protocol/messages/fetch.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { baseOffset, batchPositions, lastOffset } from '#protocol/records/batch.js'
import type { ResponseOf } from '#protocol/schema.js'
import { Violation } from '../checkers/history.js'
import type { World } from '../world.js'

/**
 * Checks that a fetch response has only whole, undamaged batches, and that its offsets have no gaps. Returns false if
 * the consumer must fetch again, because a replica with a damaged segment has refused the read.
 */
export function isUsable(world: World, host: string, apiKey: number, request: unknown, response: unknown): boolean {
  if (apiKey !== Fetch.key && apiKey !== ShareFetch.key) return true
  const nodeId = world.nodes.find(({ hostName }) => hostName === host)?.id ?? -1
  if (apiKey === Fetch.key) return isUsableFetch(world, nodeId, request as FetchRequest, response as FetchResponse)
  return (response as ResponseOf<typeof ShareFetch>).responses.every(({ topicId, partitions }) =>
    partitions.every(({ partitionIndex, errorCode, records, acquiredRecords }) => {
      const name = `${world.truth.image.topics.byId(topicId)?.name}-${partitionIndex}`
      if (errorCode === ErrorCode.CORRUPT_MESSAGE && world.damage.guesses.mayAwaitGiveUp(nodeId, name)) return false
      if (!world.damage.isScarred(nodeId, name)) return true
      if (acquiredRecords.length === 0) return errorCode !== ErrorCode.CORRUPT_MESSAGE
      const bytes = Buffer.from(records ?? [])
      requireIntact(world, nodeId, name, bytes)
      const end = endOfRun(bytes, acquiredRecords[0]!.firstOffset)
      if (end <= acquiredRecords.at(-1)!.lastOffset) throw skipped(nodeId, name, end)
      return true
    }),
  )
}

/**
 * Validates a Fetch response. It assumes that the simulated consumers fetch one partition at a time, and never a
 * compacted one.
 */
function isUsableFetch(world: World, nodeId: number, { topics }: FetchRequest, { responses }: FetchResponse): boolean {
  const data = responses[0]?.partitions[0]
  if (data === undefined || !topics[0]!.topic) return true
  const { partition, fetchOffset } = topics[0]!.partitions[0]!
  const name = `${topics[0]!.topic}-${partition}`
  const isScarred = world.damage.isScarred(nodeId, name)
  if (data.errorCode === ErrorCode.CORRUPT_MESSAGE)
    return !isScarred && !world.damage.guesses.mayAwaitGiveUp(nodeId, name)
  const bytes = Buffer.from(data.records ?? [])
  if (bytes.length === 0 || world.plan.damage === null) return true

  if (isScarred) requireIntact(world, nodeId, name, bytes)
  const last = [...batchPositions(bytes)].at(-1)
  const end = endOfRun(bytes, fetchOffset)
  if (last === undefined || end !== lastOffset(bytes, last) + 1 || end === fetchOffset) throw skipped(nodeId, name, end)
  return true
}

function requireIntact(world: World, nodeId: number, name: string, bytes: Buffer): void {
  const { length } = world.logs.scars.intactPart(name, bytes)
  if (length === bytes.length) return
  throw new Violation(
    `no damaged batch is served: node ${nodeId} sends one of ${name}, at byte ${length} of a response`,
  )
}

function skipped(nodeId: number, name: string, offset: number): Violation {
  return new Violation(`no record is skipped: node ${nodeId} leaves out offset ${offset} of ${name}`)
}

/** Returns the end offset of the batches that follow each other without a gap, starting at `offset`. */
function endOfRun(bytes: Buffer, offset: number): number {
  let end = offset
  for (const at of batchPositions(bytes)) {
    if (baseOffset(bytes, at) > end) break
    end = Math.max(end, lastOffset(bytes, at) + 1)
  }
  return end
}
