/**
 * Runs unclean elections, which make an out-of-sync replica the leader. Apache Kafka's controller does not compare
 * logs, and simply picks the first running replica. So we first move the most complete replica to the front of the
 * assignment.
 */

import { ErrorCode } from '#protocol/errors.js'
import { LAST_EPOCH_TAG } from '#protocol/ottla/last-epoch-tag.js'
import { allFinished } from '../../base/concurrency.js'
import { ascending, batches, groupBy, unique } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import type { Client } from '../client.js'
import type { ApiOutcome } from '../failure.js'
import { LATEST, type ListedOffset, listFromReplica } from '../leader-requests.js'
import { nameOf, type PartitionInfo, type TopicPartition } from '../partitions.js'
import { type ElectionErrors, readEligibleLeaders, runElection } from './elections.js'
import { moving, reassign } from './reassignments.js'
import type { Survey } from './survey.js'

/** A replica on a running node. Fields are null if the node does not report them. */
export interface Survivor {
  readonly node: number
  readonly end: number | null
  /** The timestamp and leader epoch of the replica's newest record. Null if unreported or the log is empty. */
  readonly newestTimestamp: number | null
  readonly newestEpoch: number | null
}

export interface Leaderless extends TopicPartition {
  readonly replicas: readonly number[]
  /** The running replicas, with the most complete log first. */
  readonly survivors: readonly Survivor[]
  /** The nodes that had all committed records, but are down or have lost the disk. */
  readonly complete: readonly number[]
}

const MAX_TIMESTAMP = -3
const PARTITIONS_PER_REQUEST = 2000
const REPORTS_MS_MAX = 10_000
const POLL_MS = 200

/** Finds the surviving replicas of leaderless partitions, and how complete their logs are. */
export async function examineLeaderless(survey: Survey, partitions: readonly PartitionInfo[]): Promise<Leaderless[]> {
  const { client } = survey
  const names = unique(partitions.map(({ topic }) => topic))
  const { brokers, topics } = await client.metadata(names)
  const up = new Set(brokers.map(({ nodeId }) => nodeId))
  const offline = new Map(
    topics.flatMap(({ name, partitions }) =>
      partitions.map(one => [nameOf({ topic: name!, partition: one.partitionIndex }), one.offlineReplicas] as const),
    ),
  )
  const replicas = partitions.flatMap(({ topic, partition, replicas }) =>
    replicas.filter(node => up.has(node)).map(node => ({ topic, partition, node })),
  )
  const [ends, newest] = [await lookUp(survey, replicas, LATEST), await lookUp(survey, replicas, MAX_TIMESTAMP)]
  const eligible = await readEligibleLeaders(client, names)
  // A replica that the metadata lists as offline can still be elected if it answers ListOffsets. Its broker has then
  // re-created it on another disk.
  const exists = (one: TopicPartition & { node: number }) =>
    ends.has(`${one.node} ${nameOf(one)}`) || !offline.get(nameOf(one))?.includes(one.node)
  const running = groupBy(replicas.filter(exists), nameOf)
  return partitions.map(({ topic, partition, replicas, isr }) => {
    const name = nameOf({ topic, partition })
    const survivors = (running.get(name) ?? []).map(({ node }) => ({
      node,
      end: ends.get(`${node} ${name}`)?.offset ?? null,
      newestTimestamp: newest.get(`${node} ${name}`)?.timestamp ?? null,
      // Only Ottla brokers report the leader epoch of a replica's last record. For Apache Kafka, approximate it with
      // the leader epoch of the record that has the greatest timestamp.
      newestEpoch:
        LAST_EPOCH_TAG.read(ends.get(`${node} ${name}`)) ?? newest.get(`${node} ${name}`)?.leaderEpoch ?? null,
    }))
    const isAway = (node: number) => !up.has(node) || offline.get(name)?.includes(node) === true
    const { elr = [], lastKnownElr = [] } = eligible.get(name) ?? {}
    const candidates = (elr.length > 0 ? elr : lastKnownElr).filter(node => node >= 0)
    const complete = ascending(unique([...isr, ...candidates]).filter(isAway))
    return { topic, partition, replicas, survivors: mostCompleteFirst(survivors), complete }
  })
}

/**
 * Sorts replicas by their last leader epoch, then by their end offset. The epoch comes first, because the extra records
 * of an older leader were never committed.
 */
export function mostCompleteFirst(survivors: readonly Survivor[]): Survivor[] {
  const hasEpochs = survivors.every(({ end, newestEpoch }) => !end || newestEpoch !== null)
  const epochOf = ({ newestEpoch }: Survivor) => (hasEpochs ? (newestEpoch ?? -1) : -1)
  return [...survivors].sort((left, right) => epochOf(right) - epochOf(left) || (right.end ?? -1) - (left.end ?? -1))
}

/** Sends ListOffsets to each replica. Returns the successful results under keys such as '1 orders-0'. */
async function lookUp(survey: Survey, replicas: readonly (TopicPartition & { node: number })[], timestamp: number) {
  const found = new Map<string, ListedOffset>()
  await allFinished(
    [...groupBy(replicas, ({ node }) => node)].map(async ([node, hosted]) => {
      for (const batch of batches(hosted, PARTITIONS_PER_REQUEST)) {
        const listing = listFromReplica(survey.client, node, batch, timestamp)
        const results = await survey.wait(listing, `Node ${node} does not respond.`)
        if (results === null) return
        for (const [at, result] of results.entries()) {
          if (result.errorCode === ErrorCode.NONE && result.offset >= 0)
            found.set(`${node} ${nameOf(batch[at]!)}`, result)
        }
      }
    }),
  )
  return found
}

/** Requests an unclean election, and retries while the controller waits for the replicas' log reports. */
async function electWhenReported(client: Client, partitions: readonly TopicPartition[]): Promise<ElectionErrors> {
  let failures = new Map<string, ApiOutcome>()
  let waiting = partitions
  await poll(Math.min(client.timeoutMs, REPORTS_MS_MAX), POLL_MS, async () => {
    failures = await runElection(client, 'unclean', waiting)
    waiting = waiting.filter(one => failures.has(nameOf(one)))
    return ![...failures.values()].some(({ errorCode }) => errorCode === ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE)
  })
  return failures
}

/** Elects each partition's most complete running replica. Resolves with the failures by partition name. */
export async function electSurvivors(client: Client, partitions: readonly Leaderless[]): Promise<ElectionErrors> {
  const failures = new Map<string, ApiOutcome>()
  const removing = new Map((await moving(client)).map(one => [nameOf(one), one.removing]))
  for (const batch of batches(partitions, PARTITIONS_PER_REQUEST)) {
    const misordered = batch.filter(({ replicas, survivors }) => {
      return replicas.find(node => survivors.some(one => one.node === node)) !== survivors[0]!.node
    })
    const reordered = misordered.map(one => ({ ...one, replicas: unique([one.survivors[0]!.node, ...one.replicas]) }))
    const refused = reordered.length === 0 ? new Map<string, ApiOutcome>() : await reassign(client, reordered)
    for (const [name, { errorCode, errorMessage }] of refused) {
      const advice = 'The most complete replica cannot be put first. Stop the nodes of the others, and elect again'
      failures.set(name, { errorCode, errorMessage: `${errorMessage ?? ''} ${advice}`.trim() })
    }
    const isReady = (one: TopicPartition) => !refused.has(nameOf(one))
    try {
      for (const [name, failure] of await electWhenReported(client, batch.filter(isReady))) failures.set(name, failure)
    } finally {
      // Undo the reordering that put the best replica first. It replaced any running reassignment, so leave out the
      // replicas that such a reassignment was removing.
      const restored = misordered.filter(isReady).map(one => ({
        ...one,
        replicas: one.replicas.filter(node => !removing.get(nameOf(one))?.includes(node)),
      }))
      if (restored.length > 0)
        for (const [name, failure] of await reassign(client, restored)) failures.set(name, failure)
    }
  }
  return failures
}
