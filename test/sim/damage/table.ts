import { ErrorCode } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { PeerError } from '#src/peers/peer.js'
import type { ClusterClient } from '../client/cluster-client.js'
import type { TopicPlan } from '../plan.js'

export const TABLE: TopicPlan = {
  name: 'table',
  partitions: 1,
  replicationFactor: 3,
  configs: [
    { name: 'cleanup.policy', value: 'compact' },
    { name: 'segment.ms', value: '700' },
    { name: 'delete.retention.ms', value: '300' },
  ],
  allowsUnclean: false,
  deletes: 'never',
}
export const TABLE_PARTITION = `${TABLE.name}-0`

/**
 * Writes and deletes keys in a compacted topic whose tombstones soon expire, so that its replicas differ. Each key is
 * used only once: no later record hides a value that a repair has lost or brought back.
 */
export class Table {
  /** Whether a disaster has lost committed records of the topic. */
  isVoid = false
  /** The acknowledged values for which no tombstone was sent. */
  readonly #live: { readonly key: number; readonly offset: number }[] = []
  /** The offsets of the values whose tombstone was acknowledged. */
  readonly #deleted: number[] = []

  async write(client: ClusterClient, isOver: () => boolean): Promise<void> {
    const { random } = client
    for (let key = 0; !isOver(); key++) {
      const [doomed] =
        this.#live.length > 0 && random.below(5) < 2 ? this.#live.splice(random.below(this.#live.length), 1) : []
      const offset = await send(client, doomed?.key ?? key, doomed === undefined ? Buffer.from('value') : null, isOver)
      if (offset === null) await client.refreshQuietly([TABLE.name])
      else if (doomed === undefined) this.#live.push({ key, offset })
      else this.#deleted.push(doomed.offset)
      await client.pause(150)
    }
  }

  /** Compares the offsets of a replica's latest values with what the client was told. Returns a difference, or null. */
  findDifference(offsets: readonly number[]): string | null {
    if (this.isVoid) return null
    const lost = this.#live.find(({ offset }) => !offsets.includes(offset))
    if (lost !== undefined) return `the value at offset ${lost.offset} is missing`
    const revived = this.#deleted.find(offset => offsets.includes(offset))
    return revived === undefined ? null : `the deleted value at offset ${revived} is back`
  }
}

/** Sends a record once. Resolves with its offset, or with null if it was not acknowledged. */
async function send(client: ClusterClient, key: number, value: Buffer | null, isOver: () => boolean) {
  const leader = await client.leaderOf(TABLE.name, 0, isOver)
  if (leader === null) return null
  const record = { timestamp: client.clock.wallTime(), key: Buffer.from(String(key)), value }
  const partitionData = [{ index: 0, records: buildBatch({ baseOffset: 0, records: [record] }) }]
  try {
    const request = { acks: -1, timeoutMs: 1000, topicData: [{ name: TABLE.name, partitionData }] }
    const { errorCode, baseOffset } = (await client.ask(leader, Produce, 9, request)).responses[0]!
      .partitionResponses[0]!
    return errorCode === ErrorCode.NONE ? baseOffset : null
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return null
  }
}
