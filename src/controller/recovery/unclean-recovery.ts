/*
 * Unclean recovery chooses a leader by the logs that the replicas have reported. It applies when the ISR and the ELR
 * have no member that can be trusted without checking its log. The rules are tried in this order:
 *
 * 1. A member of the ISR or the ELR has reported: the "witness". Its process was killed, but its log has all that it
 *    had written. Any log that contains the witness's log has all committed records. The other replicas get some time
 *    to report too, in case somebody has changed the witness's files.
 *    A replica that had synced everything before a power failure is a witness too. Its disk may have lied, so a second
 *    replica must have reported, and none may know of a committed record that the witness lacks (see `reboot.ts`).
 * 2. All replicas have reported from the directories that the metadata names. Then the most complete log is the
 *    best one left. A replica in another directory does not count, because its old disk may just be unmounted.
 *    A replica need not report if the others prove that it is behind (see `provenAbsent`).
 * 3. An operator or the topic configuration accepts data loss. The most complete replica on a running broker leads.
 *
 * Otherwise the partition stays without a leader.
 */
import { DirectoryId } from '../../metadata/directory-id.js'
import type { PartitionImage } from '../../metadata/image.js'
import { reportsLogEnds, wasKilled } from '../../metadata/registration/recovery-features.js'
import { wasRebooted } from '../../metadata/registration/sync-features.js'
import { directoryOfReplica, hasOnlineReplica, isDirectoryGone } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'
import type { Elected, ElectionType, LogBasedElection } from '../partitions/partition-change.js'
import { ledLastEpoch, provenAbsent } from './absence-proof.js'
import { contains, mostComplete } from './log-comparison.js'
import type { PartitionReports, ReplicaReport, ReportedLog } from './replica-reports.js'

/** Whether the wait for missing reports is over. It ends half a session timeout after the last new report. */
export function isOverdue({ config, now }: ControllerContext, reports: PartitionReports | undefined): boolean {
  return reports !== undefined && now >= reports.changedAt + config.get('broker.session.timeout.ms') / 2
}

/** The unclean recovery of one partition, within one command. */
export class UncleanRecovery implements LogBasedElection {
  readonly #context: ControllerContext
  readonly #partition: PartitionImage
  readonly #reports: PartitionReports | undefined
  readonly #isActive: (brokerId: number) => boolean

  constructor(
    context: ControllerContext,
    partition: PartitionImage,
    reports: PartitionReports | undefined,
    isActive: (brokerId: number) => boolean,
  ) {
    this.#context = context
    this.#partition = partition
    this.#reports = reports
    this.#isActive = isActive
  }

  isCompared(replica: number): boolean {
    return this.#partition.replicas.length > 1 && this.#isReporting(replica)
  }

  isInDoubt(replica: number): boolean {
    const broker = this.#context.image.cluster.broker(replica)
    return this.isCompared(replica) && (wasKilled(broker) || wasRebooted(broker))
  }

  elect(replicas: readonly number[], eligible: readonly number[], election: ElectionType): Elected | null {
    const logs = replicas.flatMap(replica => {
      const log = this.#findReport(replica)?.log ?? null
      return log === null ? [] : [{ ...log, replica }]
    })
    const isSilent = (replica: number): boolean =>
      this.#isReporting(replica) && !logs.some(log => log.replica === replica)
    const acceptsLoss = election === 'unclean' || election === 'forced'
    const awaited = acceptsLoss ? replicas.filter(replica => this.#canLead(replica)) : replicas
    if (awaited.some(isSilent) && !isOverdue(this.#context, this.#reports)) return null
    const originalLogs = logs.filter(
      ({ replica }) => !isDirectoryGone(this.#context.image.cluster, this.#partition, replica),
    )
    const absent = provenAbsent(this.#context.image.cluster, this.#partition, originalLogs)
    const hasAllLogs = replicas.every(id => absent.includes(id) || originalLogs.some(log => log.replica === id))
    return (
      this.#electByWitness(originalLogs, eligible) ??
      (hasAllLogs ? this.#electAmongAll(originalLogs) : null) ??
      (acceptsLoss ? this.#electWithLoss(replicas, logs, election) : null)
    )
  }

  #electByWitness(originalLogs: readonly ReportedLog[], eligible: readonly number[]): Elected | null {
    const lacksCommitted = (log: ReportedLog): boolean =>
      originalLogs.some(other => log.endOffset < other.highWatermark && contains(other, log))
    const isConfirmed = (log: ReportedLog): boolean =>
      originalLogs.length > 1 && originalLogs.every(other => contains(log, other, other.highWatermark))
    const candidates = originalLogs.filter(log => eligible.includes(log.replica) && !lacksCommitted(log))
    // Rely on a rebooted replica only if there is no witness that has kept its page cache.
    const certain = candidates.filter(({ replica }) => !wasRebooted(this.#context.image.cluster.broker(replica)))
    const witnesses = certain.length > 0 ? certain : candidates.filter(isConfirmed)
    const witness = mostComplete(witnesses)
    if (witness === undefined) return null
    // List the ISR and ELR members first, so that they win a tie between equal logs.
    const best = mostComplete(
      [...witnesses, ...originalLogs].filter(log => this.#canLead(log.replica) && contains(log, witness)),
    )
    return best === undefined ? null : { leader: best.replica, unclean: false }
  }

  /**
   * Elects the most complete log when all replicas have reported. The latest epoch alone is not enough, because a
   * leader can commit older records without writing one of its own. Here, node 2 has the later epoch but lacks
   * committed records (the ranges are offsets):
   *
   *   node 1   epoch 1: 0-9                  led again in epoch 3, and committed 5-9
   *   node 2   epoch 1: 0-4   epoch 2: 5     led briefly in epoch 2, and committed nothing
   *
   * So the winner must also contain the last leader's log, and every record that any replica knows to be committed.
   */
  #electAmongAll(originalLogs: readonly ReportedLog[]): Elected | null {
    const best = mostComplete(originalLogs)!
    const { lastKnownElr } = this.#partition
    const ledLast = (log: ReportedLog): boolean => lastKnownElr.includes(log.replica) || ledLastEpoch(log)
    const isUndisputed = originalLogs.every(other =>
      contains(best, other, ledLast(other) ? other.endOffset : other.highWatermark),
    )
    const winner = originalLogs.find(log => this.#canLead(log.replica) && contains(log, best))
    return isUndisputed && winner !== undefined ? { leader: winner.replica, unclean: true } : null
  }

  #electWithLoss(replicas: readonly number[], logs: readonly ReportedLog[], election: ElectionType): Elected | null {
    const running = replicas.filter(replica => this.#canLead(replica) || this.#isRecreated(replica))
    let leader: number | undefined
    if (running.every(replica => this.#isReporting(replica))) {
      // A forced election must not lose records of any running broker, so also compare replicas that cannot lead now.
      const counts = election === 'forced' ? this.#isActive : (replica: number) => running.includes(replica)
      const best = mostComplete(logs.filter(log => counts(log.replica)))
      leader = best && logs.find(log => running.includes(log.replica) && contains(log, best))?.replica
    } else {
      // Some brokers cannot report their logs, so go by replica order. Before it forces an election, the command
      // `elect-leaders --unclean` puts the best replica first.
      leader = election === 'forced' ? running[0] : (running.find(replica => this.#canLead(replica)) ?? running[0])
    }
    if (leader === undefined) return null
    if (this.#canLead(leader)) return { leader, unclean: true }
    return { leader, unclean: true, directory: this.#findReport(leader)!.directoryId }
  }

  #canLead(replica: number): boolean {
    return this.#isActive(replica) && hasOnlineReplica(this.#context.image.cluster, this.#partition, replica)
  }

  /** Whether a running broker holds the replica in an online directory other than the one in the metadata. */
  #isRecreated(replica: number): boolean {
    const report = this.#findReport(replica)
    if (report === undefined || !this.#isActive(replica)) return false
    if (directoryOfReplica(this.#partition, replica) === DirectoryId.LOST) return false
    return this.#context.image.cluster.broker(replica)!.directories.includes(report.directoryId)
  }

  #isReporting(replica: number): boolean {
    return reportsLogEnds(this.#context.image.cluster.broker(replica))
  }

  /** Returns a broker's report only if its current process sent it, as a restart may have changed the disk. */
  #findReport(replica: number): ReplicaReport | undefined {
    const report = this.#reports?.byBroker.get(replica)
    return report?.brokerEpoch === this.#context.image.cluster.broker(replica)?.epoch ? report : undefined
  }
}
