/** Serves one scan request. Messages of different partitions are merged by timestamp, keeping their offset order. */

import { allFinished } from '../../../../base/concurrency.js'
import { sortedBy, sum, unique } from '../../../../base/lists.js'
import type { Transport } from '../../../../kafka-client/transport.js'
import { type Bounds, BrowsedTopic, existingTopic } from './browsed-topic.js'
import type { Decoder } from './decoder.js'
import { PartitionScan, type ScanTools } from './partition-scan.js'
import { compileSelection } from './selection.js'
import type { StepTime } from './step-time.js'
import type { MessageRow, ScanRequest, ScanStep } from './types.js'

const LIMIT_DEFAULT = 50
const FETCHES_MAX = 8

export async function scan(
  client: Transport,
  request: ScanRequest & { readonly topic: string },
  decoder: Decoder,
  step: StepTime,
): Promise<ScanStep> {
  const { limit = LIMIT_DEFAULT, uncommitted = false } = request
  const selection = await compileSelection(request, decoder.codec)
  const { topic, log, bounds, heldBack } = await openRequested(client, request)
  const isBackward = request.direction !== 'newer'
  const tools = { log, decoder, selection, step, isBackward, uncommitted, limit }
  const share = Math.min(Math.ceil((2 * limit) / bounds.length), limit) + 1
  let behind = 0
  const scans = bounds.map(one => {
    const { low, origin, high } = rangeOf(one, request)
    behind += isBackward ? high - origin : origin - low
    return new PartitionScan(tools, one, origin, isBackward ? low : high, share)
  })
  const messages = await merge(scans, tools)
  const from = topic.partitions.map(({ partition }) => request.cursor?.[partition] ?? null)
  const to = [...from]
  for (const { partition, origin, position } of scans) {
    from[partition] = origin
    to[partition] = position
  }
  const starts = new Map(bounds.map(({ partition, start }) => [partition, start]))
  const { problem } = decoder.codec
  const undecided = scans.flatMap(one => one.undecided)
  return {
    topicId: topic.id,
    starts: topic.partitions.map(({ partition }) => starts.get(partition) ?? null),
    messages,
    from,
    to,
    behind,
    scanned: sum(scans.map(({ origin, position }) => Math.abs(position - origin))),
    ahead: sum(scans.map(({ ahead }) => ahead)),
    heldBack,
    unavailable: sortedBy(log.unavailable, ([partition]) => partition).map(([partition, reason]) => ({
      partition,
      reason,
    })),
    paths: [...decoder.paths],
    ...(selection !== null && problem !== undefined && { searchProblem: problem }),
    ...(undecided.length > 0 && { undecided: { count: undecided.length, reason: undecided[0]! } }),
  }
}

/** Lists the bounds of the partitions that a request reads, and counts the offsets that open transactions hide. */
export async function openRequested(client: Transport, request: ScanRequest & { readonly topic: string }) {
  const topic = await existingTopic(client, request.topic, request.partitions)
  const log = new BrowsedTopic(client, topic)
  const partitions = unique(request.partitions ?? topic.partitions.map(({ partition }) => partition))
  const bounds = sortedBy(await log.bounds(partitions, request.timeMs), ({ partition }) => partition)
  const heldBack = request.uncommitted ? 0 : sum(bounds.map(({ stable, end }) => end - stable))
  return { topic, log, bounds, heldBack }
}

/** Returns the range of offsets that a request may read in a partition, and the offset at which it starts. */
export function rangeOf({ partition, start, stable, end, atTime }: Bounds, request: ScanRequest) {
  const high = request.uncommitted ? end : stable
  const since = request.since?.[partition] ?? start
  // If `since` is beyond the log end, the topic was recreated, so read from the log start.
  const low = since > end ? start : Math.min(Math.max(start, since), high)
  const edge = request.direction === 'newer' ? low : high
  const wanted = request.cursor?.[partition] ?? (request.timeMs === undefined ? (request.offset ?? edge) : atTime)
  return { low, origin: Math.max(low, Math.min(wanted, high)), high }
}

async function merge(scans: readonly PartitionScan[], { step, isBackward, limit }: ScanTools): Promise<MessageRow[]> {
  // Read each partition once first: merging by timestamp needs the next timestamp of every partition.
  const unread = scans.filter(({ ahead }) => ahead > 0)
  for (let at = 0; at < unread.length; at += FETCHES_MAX) {
    await step.pace.pause()
    const some = unread.slice(at, at + FETCHES_MAX)
    const windows = await allFinished(some.map(one => one.fetch()))
    for (const [index, one] of some.entries()) await one.read(windows[index]!)
  }
  step.extend()
  const messages: MessageRow[] = []
  while (messages.length < limit) {
    if (step.pace.isDue) await step.pace.pause()
    const next = nextOf(unread, isBackward)
    if (next === undefined) break
    const message = next.take()
    if (message !== undefined) messages.push(message)
    else if (step.isOver) break
    else await next.read(await next.fetch())
  }
  return messages
}

/** Picks the partition whose message comes next. With equal timestamps, the higher partition counts as newer. */
function nextOf(scans: readonly PartitionScan[], isBackward: boolean): PartitionScan | undefined {
  let next: PartitionScan | undefined
  for (const one of scans) {
    if (one.ahead === 0) continue
    if (next === undefined || (isBackward ? one.timeMs >= next.timeMs : one.timeMs < next.timeMs)) next = one
  }
  return next
}
