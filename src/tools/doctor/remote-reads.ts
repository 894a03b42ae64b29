/**
 * Reads the oldest batch of a few partitions from tiered storage, through both leaders and followers. A follower has to
 * read what another broker uploaded, which shows whether the two brokers use the same object store.
 */

import { ErrorCode, errorName } from '#protocol/errors.js'
import { allFinished } from '../../base/concurrency.js'
import { groupBy } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import type { Client } from '../../kafka-client/client.js'
import { EARLIEST, fetchFromLeader, listFromLeader } from '../../kafka-client/leader-requests.js'
import { nameOf } from '../../kafka-client/partitions.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged } from '../../runtime/text.js'
import { type Finding, newError, newWarning } from './finding.js'
import type { TieredPartition } from './uploads.js'

interface Probe {
  readonly broker: number
  readonly partition: TieredPartition
}

const PAUSE_MS: Millis = 200
const FAILURES_MAX = 3
/** A read that times out is reported as slow only if we have waited at least this long. */
const PATIENCE_MS_MIN: Millis = 3000
const ONE_BATCH = { isCommitted: false, waitMs: 0, partitionBytes: 1 }
/** Fetch errors that do not indicate a problem with the object store. */
const UNRELATED: readonly number[] = [
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.THROTTLING_QUOTA_EXCEEDED,
]

export async function remoteReadFindings(client: Client, partitions: readonly TieredPartition[]): Promise<Finding[]> {
  const probes = partitions
    .filter(({ offsets }) => offsets !== null && offsets.start < offsets.localStart)
    .flatMap(partition => partition.isr.map(broker => ({ broker, partition })))
  const alike = groupBy(probes, ({ broker, partition }) => `${broker} ${broker === partition.leader}`)
  const results = await allFinished(
    [...alike.values()].map(async ([probe]) => ({ ...probe!, outcome: await read(client, probe!) })),
  )
  const textOf = ({ broker, partition }: Probe) => `${nameOf(partition)} on node ${broker}`
  const failed = results.flatMap(one =>
    typeof one.outcome === 'number' ? `${textOf(one)} (${errorName(one.outcome)})` : [],
  )
  const slow = results.filter(({ outcome }) => outcome === 'slow')
  const findings: Finding[] = []
  if (failed.length > 0) {
    findings.push(
      newError('remote-unreadable', {
        problem: `Records in the object store cannot be read: ${abridged(failed)}.`,
        fix:
          "The broker's log has the cause. All brokers need the same bucket and prefix, or the same folder on a " +
          'shared file system, and permission to read it. Nothing else may delete objects, not even a lifecycle rule.',
      }),
    )
  }
  if (slow.length > 0 && client.timeoutMs >= PATIENCE_MS_MIN) {
    findings.push(
      newWarning('remote-unreadable', {
        problem: `No records came from the object store within ${client.timeoutMs} ms: ${abridged(slow.map(textOf))}.`,
        fix:
          'After a restart, wait until the broker has read __remote_log_metadata. Otherwise check that it reaches the ' +
          'store, and raise remote.log.manager.fetch.max.bytes.per.second if it is set.',
      }),
    )
  }
  return findings
}

/** Fetches the oldest remote batch. Resolves with 'fine', 'slow', or the error code of repeated failures. */
async function read(client: Client, { broker, partition }: Probe): Promise<'fine' | 'slow' | number> {
  const position = { ...partition, topicId: '', leader: broker, offset: partition.offsets!.start }
  const failures: number[] = []
  const isOver = await poll(client.timeoutMs, PAUSE_MS, async () => {
    const { errorCode, records } = (await fetchFromLeader(client, [position], ONE_BATCH))[0]!
    if (records.length > 0 || UNRELATED.includes(errorCode)) return true
    // If the log start has moved, the records have just expired, which is not a failure of the store.
    const [start] = await listFromLeader(client, [partition], EARLIEST)
    if (start!.offset !== position.offset) return true
    if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.REPLICA_NOT_AVAILABLE) failures.push(errorCode)
    return failures.length === FAILURES_MAX
  })
  if (failures.length === FAILURES_MAX) return failures.at(-1)!
  return isOver ? 'fine' : 'slow'
}
