import assert from 'node:assert/strict'
import type { Peer } from '#src/peers/peer.js'
import { fetchPartition } from '../../support/clients/partition-requests.js'
import { Ledger, valuesOf } from '../../support/ledger/ledger.js'
import { readLog } from '../../support/ledger/read-log.js'
import { eventually } from '../../support/wait.js'
import { metadataOf } from '../cluster/producer.js'
import type { Cluster } from './cluster.js'
import type { RecordCheck } from './plan.js'

const READ_MS_MAX = 40_000
/** The high watermark of a new leader may lag. A record counts as lost only if it is still missing after this time. */
const MISSING_MS_MAX = 15_000

/** The values in each partition of each topic, without the spaces that pad a large value. */
export type Logs = ReadonlyMap<string, readonly (readonly string[])[]>

/** Has a ledger for each partition, and counts what they find in the logs. */
export class ClusterLedger {
  readonly #topics = new Map<string, Ledger[]>()

  add(topic: string, partition: number, value: string): void {
    const partitions = this.#topics.get(topic) ?? []
    this.#topics.set(topic, partitions)
    partitions[partition] ??= new Ledger(`${topic}-${partition}`)
    partitions[partition].acknowledge(value)
  }

  check(cluster: Cluster): Promise<RecordCheck> {
    const deadline = Date.now() + MISSING_MS_MAX
    const attempt = async () => {
      const check = this.#compare(await readTopics(cluster, [...this.#topics.keys()]))
      assert.ok(check.lost === 0 || Date.now() > deadline)
      return check
    }
    return eventually(attempt, READ_MS_MAX, 500)
  }

  #compare(logs: Logs): RecordCheck {
    const check = { acknowledged: 0, lost: 0, duplicates: {} as Record<string, number> }
    for (const [topic, partitions] of this.#topics) {
      for (const [partition, ledger] of partitions.entries()) {
        const values = logs.get(topic)![partition] ?? assert.fail(`${topic}-${partition} has no leader`)
        const findings = ledger.check(values.entries())
        const surplus = valuesOf(findings, 'duplicated').length
        check.acknowledged += ledger.acknowledged.length
        check.lost += valuesOf(findings, 'lost').length
        if (surplus > 0) check.duplicates[topic] = (check.duplicates[topic] ?? 0) + surplus
      }
    }
    return check
  }
}

/** Reads all partitions of these topics from their leaders. Throws if one cannot be read now. */
export async function readTopics(cluster: Cluster, topics: readonly string[], isCommitted = false): Promise<Logs> {
  const peers = new Map<number, Peer>()
  try {
    for (const [id, { isRunning }] of cluster.nodes) if (isRunning) peers.set(id, await cluster.connect(id, 5000))
    const logs = new Map<string, string[][]>()
    for (const topic of topics) {
      const partitions: string[][] = []
      for (const [partition, leaderId] of await findLeaders([...peers.values()], topic)) {
        const leader = peers.get(leaderId) ?? assert.fail(`${topic}-${partition} has no leader`)
        partitions[partition] = await readValues(leader, topic, partition, isCommitted)
      }
      assert.ok(partitions.length > 0, `no node knows ${topic}`)
      logs.set(topic, partitions)
    }
    return logs
  } finally {
    for (const peer of peers.values()) peer.close()
  }
}

/** Returns the leader with the highest epoch for each partition. A node that was sick may still report an old one. */
async function findLeaders(peers: readonly Peer[], topic: string): Promise<Map<number, number>> {
  const responses = await Promise.all(peers.map(peer => metadataOf(peer, [topic]).catch(() => null)))
  const reports = responses.flatMap(response => response?.topics[0]?.partitions ?? [])
  reports.sort((a, b) => a.leaderEpoch - b.leaderEpoch || a.leaderId - b.leaderId)
  return new Map(reports.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
}

/**
 * Reads a partition as a `read_committed` consumer does if `isCommitted` is true. Otherwise reads up to the high
 * watermark, including the records of open and aborted transactions.
 */
async function readValues(leader: Peer, topic: string, partition: number, isCommitted: boolean): Promise<string[]> {
  const limits = { maxWaitMs: 0, maxBytes: 1 << 24, isolationLevel: isCommitted ? 1 : 0 }
  const fetchAt = (offset: number) => fetchPartition(leader, [topic, partition], offset, limits)
  return [...(await readLog(`${topic}-${partition}`, fetchAt, { isCommitted, textOf })).values()]
}

function textOf(bytes: Buffer): string {
  return bytes.toString('utf8', 0, bytes.includes(' ') ? bytes.indexOf(' ') : bytes.length)
}
