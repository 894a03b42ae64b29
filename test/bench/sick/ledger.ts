import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { batchPositions, isControl, lastOffset } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import type { Peer } from '#src/peers/peer.js'
import { fetchPartition } from '../../support/clients/partition-requests.js'
import { eventually } from '../../support/wait.js'
import { metadataOf } from '../cluster/producer.js'
import type { Cluster } from './cluster.js'
import type { RecordCheck } from './plan.js'

const READ_MS_MAX = 40_000
/** The high watermark of a new leader may lag. A record counts as lost only if it is still missing after this time. */
const MISSING_MS_MAX = 15_000

/** Remembers the acknowledged records, and compares them with the logs. A value is unique within its partition. */
export class Ledger {
  readonly #topics = new Map<string, string[][]>()

  add(topic: string, partition: number, value: string): void {
    const partitions = this.#topics.get(topic) ?? []
    this.#topics.set(topic, partitions)
    partitions[partition] ??= []
    partitions[partition].push(value)
  }

  check(cluster: Cluster): Promise<RecordCheck> {
    const deadline = Date.now() + MISSING_MS_MAX
    const attempt = async () => {
      const peers = new Map<number, Peer>()
      try {
        for (const [id, { isRunning }] of cluster.programs)
          if (isRunning) peers.set(id, await cluster.connect(id, 5000))
        const check = await this.#compare(peers)
        assert.ok(check.lost === 0 || Date.now() > deadline)
        return check
      } finally {
        for (const peer of peers.values()) peer.close()
      }
    }
    return eventually(attempt, READ_MS_MAX, 500)
  }

  async #compare(peers: ReadonlyMap<number, Peer>): Promise<RecordCheck> {
    const check = { acknowledged: 0, lost: 0, duplicates: {} as Record<string, number> }
    for (const [topic, partitions] of this.#topics) {
      const leaders = await findLeaders([...peers.values()], topic)
      for (const [partition, acknowledged] of partitions.entries()) {
        const leader = peers.get(leaders.get(partition) ?? -1) ?? assert.fail(`${topic}-${partition} has no leader`)
        const values = await readValues(leader, topic, partition)
        const distinct = new Set(values)
        const surplus = values.length - distinct.size
        check.acknowledged += acknowledged.length
        check.lost += acknowledged.filter(value => !distinct.has(value)).length
        if (surplus > 0) check.duplicates[topic] = (check.duplicates[topic] ?? 0) + surplus
      }
    }
    return check
  }
}

/** Returns the leader with the highest epoch for each partition. A node that was sick may still report an old one. */
async function findLeaders(peers: readonly Peer[], topic: string): Promise<Map<number, number>> {
  const responses = await Promise.all(peers.map(peer => metadataOf(peer, [topic]).catch(() => null)))
  const reports = responses.flatMap(response => response?.topics[0]?.partitions ?? [])
  reports.sort((a, b) => a.leaderEpoch - b.leaderEpoch || a.leaderId - b.leaderId)
  return new Map(reports.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
}

/** Reads a partition up to its high watermark, including the records of open and aborted transactions. */
async function readValues(leader: Peer, topic: string, partition: number): Promise<string[]> {
  const values: string[] = []
  for (let offset = 0; ; ) {
    const response = await fetchPartition(leader, [topic, partition], offset, { maxWaitMs: 0, maxBytes: 1 << 24 })
    assert.equal(response.errorCode, ErrorCode.NONE, `Fetch of ${topic}-${partition}: error ${response.errorCode}`)
    const bytes = Buffer.from(response.records ?? [])
    for (const position of batchPositions(bytes)) {
      offset = lastOffset(bytes, position) + 1
      if (isControl(bytes, position)) continue
      for (const { value } of readRecords(bytes, position)) values.push(Buffer.from(value ?? []).toString())
    }
    if ('highWatermark' in response && offset >= response.highWatermark) return values
    assert.ok(bytes.length > 0, `${topic}-${partition} returns no records at offset ${offset}`)
  }
}
