import { setImmediate } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { READ_COMMITTED, type ReadRecord, recordsIn } from '../sim/client/reader.js'
import { fetchPartition } from '../support/clients/partition-requests.js'
import { type ClusterClient, RefusedError } from './cluster-client.js'
import type { ChaosEvent } from './history.js'
import { type Reader, readerOf } from './readers.js'

const BYTES_MAX = 1 << 20
const WAIT_MS = 200
const WHOLE_MS_MAX = 60_000

interface Fetched {
  readonly records: readonly ReadRecord[]
  readonly next: number
}

async function fetchCommitted(
  client: ClusterClient,
  topic: string,
  partition: number,
  offset: number,
): Promise<Fetched> {
  const peer = await client.leader(topic, partition)
  const limits = { maxWaitMs: WAIT_MS, maxBytes: BYTES_MAX, isolationLevel: READ_COMMITTED }
  const data = await fetchPartition(peer, [topic, partition], offset, limits)
  if (data.errorCode !== ErrorCode.NONE) throw new RefusedError('Fetch', data.errorCode)
  return recordsIn(data.records ?? Buffer.alloc(0), offset, `${topic}-${partition}`, data.abortedTransactions)
}

/**
 * A client program reports a commit before it sends it. If this process is slow, that line may still be in the pipe when
 * a fetch returns the committed records. A whole turn of the event loop reads it, so that the history has the true order.
 */
async function afterReportsOfPrograms(): Promise<void> {
  await setImmediate()
  await setImmediate()
}

/** Reads an output partition from its start with read_committed. `group` is the group that writes the topic. */
export function committedReader(
  group: string,
  topic: string,
  index: number,
  addresses: readonly string[],
  say: (event: ChaosEvent) => void,
): Reader {
  const partition = `${topic}-${index}`
  let from = 0
  return readerOf(`committed-${partition}`, topic, addresses, async client => {
    const { records, next: to } = await fetchCommitted(client, topic, index, from)
    if (to === from) return
    await afterReportsOfPrograms()
    const read = records.map(({ offset, value }) => [offset, value] as const)
    say({ e: 'processing', group, event: { e: 'stable', partition, from, to, records: read } })
    from = to
  })
}

/**
 * All records of a partition with read_committed, up to an offset. Throws if a transaction stays open before that
 * offset.
 */
export async function readCommitted(
  client: ClusterClient,
  topic: string,
  partition: number,
  end: number,
): Promise<readonly (readonly [number, string])[]> {
  const found: (readonly [number, string])[] = []
  let from = 0
  const deadline = performance.now() + WHOLE_MS_MAX
  while (from < end) {
    const { records, next } = await client.until(`${topic}-${partition} at ${from}`, WHOLE_MS_MAX, () => {
      client.forget()
      return fetchCommitted(client, topic, partition, from)
    })
    for (const { offset, value } of records) if (offset < end) found.push([offset, value])
    from = next
    if (performance.now() > deadline) throw new Error(`a transaction stays open in ${topic}-${partition} at ${from}`)
  }
  return found
}
