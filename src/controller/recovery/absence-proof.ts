/*
 * Proves that a replica which has not reported its log holds no committed record that the reporting replicas lack.
 *
 * When a broker X is fenced, each in-sync replica stores a *statement*: "my log ended at this offset, and I have sent
 * nothing to X since" (see AbsentReplicas). Suppose that the leader of epoch E has stored a statement. If that leader's
 * log still reaches that offset, it contains every record that X got from this leader. X may have other records from
 * older leaders, but those were not committed, or the leader of E would have had them too.
 *
 * This is the whole proof if E is the last epoch that had a leader. But when all replicas fail at once, the controller
 * fences them one by one, and so elects a follower as the leader of E + 1. That follower may really have acted as
 * leader. The proof therefore also needs a statement about X from each follower of epoch E. The statement of the
 * elected follower shows two things. First, that follower has sent nothing to X either. Second, it still has all
 * records from older leaders, which it may have committed while it led E + 1.
 *
 * If more epochs have followed E, there is no proof. The metadata does not name the leaders of those epochs, so X
 * itself may have been a leader.
 */

import type { Absence } from '#protocol/ottla/log-ends-tag.js'
import type { ClusterImage, PartitionImage } from '../../metadata/image.js'
import { absentEpochOf } from '../../metadata/registration/recovery-features.js'
import type { ReportedLog } from './replica-reports.js'

/**
 * Lists the absent brokers whose replicas provably hold no extra committed record. An election need not wait for these
 * brokers.
 */
export function provenAbsent(
  cluster: Pick<ClusterImage, 'broker'>,
  { leaderEpoch, lastKnownElr }: Pick<PartitionImage, 'leaderEpoch' | 'lastKnownElr'>,
  logs: readonly ReportedLog[],
): number[] {
  // A statement about a broker counts only while that broker is still absent, with the same broker epoch. This check
  // also rejects most statements that come from an outdated copy of the file `absent-replicas`.
  const namedBy = (log: ReportedLog, epoch: number): number[] =>
    (absenceIn(log, epoch)?.brokers ?? [])
      .filter(broker => broker.epoch === absentEpochOf(cluster.broker(broker.id)))
      .map(({ id }) => id)

  const lastLeader = logs.find(ledLastEpoch)
  if (lastLeader !== undefined) return namedBy(lastLeader, leaderEpoch - 1)

  const epoch = leaderEpoch - 2
  const leader = logs.find(log => absenceIn(log, epoch)?.wasLeader === true)
  if (leader === undefined || !logs.some(({ replica }) => lastKnownElr.includes(replica))) return []
  return namedBy(leader, epoch).filter(id => logs.every(log => namedBy(log, epoch).includes(id)))
}

/** Whether a replica reports that it was the leader just before the partition became leaderless. */
export function ledLastEpoch(log: ReportedLog): boolean {
  return absenceIn(log, log.leaderEpoch - 1)?.wasLeader === true
}

/** Returns what the replica reported for this leader epoch, if its log still reaches the offset in that report. */
function absenceIn({ absences, endOffset }: ReportedLog, leaderEpoch: number): Absence | undefined {
  return absences.find(absence => absence.leaderEpoch === leaderEpoch && absence.endOffset <= endOffset)
}
