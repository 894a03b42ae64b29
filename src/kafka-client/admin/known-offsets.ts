import { unique } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { abridged } from '../../runtime/text.js'
import type { Client } from '../client.js'
import { listFromLeader } from '../leader-requests.js'
import type { Offsets } from '../offsets.js'
import { findTopics, nameOf, type TopicPartition } from '../partitions.js'
import { Survey } from './survey.js'

/** How long to retry missing offsets. An ordinary change of leaders takes less time. */
const RETRY_MS = 3000
const POLL_MS = 200
/** The fraction of the client's timeout after which a leader counts as unresponsive. */
const SILENCE_SHARE = 1 / 3

/**
 * Lists the offsets at each of the timestamps, even in a cluster with failed nodes. Leaderless and half-restored
 * partitions are left out. Partitions whose leader fails to answer are left out with a warning.
 */
export async function listKnownOffsets(
  client: Client,
  partitions: readonly TopicPartition[],
  timestamps: readonly number[],
  warn: (line: string) => void,
  list = listFromLeader,
): Promise<Offsets[]> {
  const found = timestamps.map(() => new Map<string, number>())
  let missing = partitions
  await poll(Math.min(RETRY_MS, client.timeoutMs), POLL_MS, async () => {
    const names = new Set(missing.map(nameOf))
    const topics = await findTopics(client, unique(missing.map(({ topic }) => topic)))
    const led = topics.flatMap(topic => topic.partitions).filter(one => one.leader !== null && names.has(nameOf(one)))
    const survey = new Survey(client, client.timeoutMs * SILENCE_SHARE)
    for (const [at, timestamp] of timestamps.entries()) {
      for (const [name, offset] of await survey.offsets(led, timestamp, list)) found[at]!.set(name, offset)
    }
    missing = led.filter(one => !survey.halfRestored.has(one.topic) && found.some(offsets => !offsets.has(nameOf(one))))
    return missing.length === 0
  })
  if (missing.length > 0) {
    warn(`Warning: no leader tells the offsets of ${abridged(missing.map(nameOf))}. \`ottla doctor\` finds the cause.`)
  }
  return found
}
