/*
 * Proves that a replica which has not reported holds no committed record that the reporting replicas lack.
 *
 * The leader of epoch E has stated that its log ended at some offset, and that it has sent nothing to broker X since.
 * If its log still reaches that offset, it has every record of its epoch's log that X has. X may have other records
 * from older leaders, but those were not committed, because the leader of E would have had them.
 *
 * That is the whole proof if E is the last epoch with a leader. But when all replicas fail at once, the controller
 * fences them one by one, and so elects a follower for E + 1. That follower may really have led. So the followers must
 * have made the same statement in E. Then the last leader has sent nothing to X either, and it still has the records
 * from older leaders that it may have committed. The metadata does not name the leaders of a longer sequence, so X
 * could be among them, and there is no proof.
 */
import type { ClusterImage, PartitionImage } from '../../metadata/image.js'
import type { Absence } from '../../metadata/registration/log-ends-tag.js'
import { absentEpochOf } from '../../metadata/registration/recovery-features.js'
import type { ReportedLog } from './replica-reports.js'

/** Lists the brokers whose replicas the election need not wait for. */
export function provenAbsent(
  cluster: Pick<ClusterImage, 'broker'>,
  { leaderEpoch, lastKnownElr }: Pick<PartitionImage, 'leaderEpoch' | 'lastKnownElr'>,
  logs: readonly ReportedLog[],
): number[] {
  // A statement counts only while its broker is still gone. That also voids most old copies of the statement's file.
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

/** Whether a replica's statement shows that it was the leader just before the partition became leaderless. */
export function ledLastEpoch(log: ReportedLog): boolean {
  return absenceIn(log, log.leaderEpoch - 1)?.wasLeader === true
}

/** Returns a replica's statement if it is from this leader epoch, and the log has lost none of its records. */
function absenceIn({ absences, endOffset }: ReportedLog, leaderEpoch: number): Absence | undefined {
  return absences.find(absence => absence.leaderEpoch === leaderEpoch && absence.endOffset <= endOffset)
}
