import type { Disk } from '#storage/disk.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { type MetadataImage, NO_LEADER } from '../../metadata/image.js'
import { findLineageId } from '../../metadata/registration/integrity-feature.js'
import type { Absence } from '../../metadata/registration/log-ends-tag.js'
import { absentEpochOf } from '../../metadata/registration/recovery-features.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { ReplicaManager } from '../replica-manager.js'
import { ignoreLogError } from '../replication-error.js'
import { ABSENCE_FILE, formatAbsences, parseAbsences, type StoredAbsence } from './absence-file.js'

/** The delay from a change of the metadata to the statements. A fenced broker that fetches meanwhile is not absent. */
const QUIET_MS: Millis = 1000

type Replicas = Pick<ReplicaManager, 'nodeId' | 'image' | 'onlinePartitions' | 'fetchHandler'>
type Ports = { readonly disk: Disk; readonly clock: Clock; readonly logger: Logger }

/**
 * Keeps the proof that the replicas of fenced brokers are behind, so that an unclean recovery need not wait for them.
 *
 * When a replica's broker is fenced, each in-sync replica syncs its log once per leader epoch, and stores a statement
 * (an Absence): "my log ended here, and I have sent that broker nothing since". The controller believes it only if the
 * log still reaches that offset, so the file need not wait for the sync. See `absence-proof.ts`.
 *
 * Invariant: a broker gets no records while the file may name it, even after a power failure.
 */
export class AbsentReplicas implements MetadataSubscriber {
  readonly name = 'absent replicas'
  readonly #replicas: Replicas
  readonly #folder: string
  readonly #ports: Ports
  /** The statements, by topic id and partition. */
  readonly #absences = new Map<string, StoredAbsence>()
  /** The brokers that `#absences` names. */
  #named: ReadonlySet<number> = new Set()
  /** The brokers that the file may name. Null before the first save: a killed process may not have synced the file. */
  #stored: ReadonlySet<number> | null = null
  /** The brokers that have fetched since `#timer` was set. */
  readonly #heard = new Set<number>()
  #timer: Timer | null = null
  /** Null until the file is loaded. */
  #lineage: string | null = null
  /** True while some broker is fenced or unregistered. Otherwise changes of partitions need no check. */
  #isWatching = false
  #isDirty = false
  #isSaving = false
  #isClosed = false

  constructor(replicas: Replicas, folder: string, ports: Ports) {
    this.#replicas = replicas
    this.#folder = folder
    this.#ports = ports
    replicas.fetchHandler.withholds = brokerId => this.#onFetch(brokerId)
  }

  absenceOf({ topic, index }: Partition): Absence | undefined {
    return this.#absences.get(`${topic.id}:${index}`)
  }

  /** Must run before ReplicaManager gets its first metadata, and so before any replica leads. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (this.#lineage === null) this.#load(image)
    if (delta.brokers.size > 0 || (this.#isWatching && delta.topics.size > 0)) this.#checkLater()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #load({ cluster }: MetadataImage): void {
    const { disk } = this.#ports
    this.#lineage = findLineageId(cluster.broker(this.#replicas.nodeId)) ?? ''
    const path = `${this.#folder}/${ABSENCE_FILE}`
    const exists = disk.exists(path)
    for (const absence of exists ? parseAbsences(this.#lineage, disk.readFile(path)) : []) {
      this.#absences.set(`${absence.topicId}:${absence.partition}`, absence)
    }
    if (exists || cluster.brokers.size > 1) this.#onChanged()
    else this.#stored = new Set()
  }

  /** Withdraws the statements about a broker that fetches. Returns true until the file no longer names it. */
  #onFetch(brokerId: number): boolean {
    if (this.#timer !== null) this.#heard.add(brokerId)
    if (this.#named.has(brokerId)) {
      this.#withdraw(({ id }) => id === brokerId)
      this.#onChanged()
      this.#checkLater()
    }
    return this.#stored?.has(brokerId) ?? true
  }

  /** Removes brokers from the statements. Returns whether that has changed any. */
  #withdraw(isWrong: (broker: Absence['brokers'][number], absence: StoredAbsence) => boolean): boolean {
    let isChanged = false
    for (const [key, absence] of this.#absences) {
      const brokers = absence.brokers.filter(broker => !isWrong(broker, absence))
      isChanged ||= brokers.length < absence.brokers.length
      if (brokers.length === 0) this.#absences.delete(key)
      else this.#absences.set(key, { ...absence, brokers })
    }
    return isChanged
  }

  #checkLater(): void {
    if (this.#timer !== null || this.#isClosed) return
    const { clock } = this.#ports
    this.#heard.clear()
    this.#timer = clock.at(clock.now() + QUIET_MS, () => this.#check())
  }

  /** Withdraws the statements that the controller would ignore, and makes new ones. */
  #check(): void {
    this.#timer = null
    const { cluster, topics } = this.#replicas.image!
    const epochOf = (id: number): number | null => absentEpochOf(cluster.broker(id))
    let isChanged = this.#withdraw(
      ({ id, epoch }, { topicId }) => epoch !== epochOf(id) || topics.byId(topicId) === undefined,
    )

    this.#isWatching = [...cluster.brokers.values()].some(({ fenced }) => fenced)
    for (const partition of this.#replicas.onlinePartitions()) {
      const gone = partition.replicas.filter(id => epochOf(id) !== null)
      this.#isWatching ||= gone.length > 0
      const brokers = gone.filter(id => !this.#heard.has(id)).map(id => ({ id, epoch: epochOf(id)! }))
      if (this.#state(partition, brokers)) isChanged = true
    }

    if (isChanged || this.#isDirty) this.#onChanged()
    if ([...this.#heard].some(id => epochOf(id) !== null)) this.#checkLater()
  }

  /** Makes a statement and syncs the log, unless an earlier statement says as much. Returns whether it has made one. */
  #state(partition: Partition, brokers: Absence['brokers']): boolean {
    const { topic, index, leaderId, leaderEpoch, isr, log } = partition
    const { nodeId } = this.#replicas
    // A replica that is out of sync keeps its statement. If it was the leader and has crashed, the proof needs that.
    if (brokers.length === 0 || leaderId === NO_LEADER || !isr.includes(nodeId)) return false
    const known = this.absenceOf(partition)
    const isNamed = ({ id }: { readonly id: number }) => known!.brokers.some(broker => broker.id === id)
    if (known?.leaderEpoch === leaderEpoch && brokers.every(isNamed)) return false
    ignoreLogError(() => log.syncInBackground())
    const absence = { leaderEpoch, wasLeader: leaderId === nodeId, endOffset: log.logEndOffset, brokers }
    this.#absences.set(`${topic.id}:${index}`, { topicId: topic.id, partition: index, ...absence })
    return true
  }

  #onChanged(): void {
    this.#named = new Set([...this.#absences.values()].flatMap(({ brokers }) => brokers.map(({ id }) => id)))
    this.#stored &&= new Set([...this.#stored, ...this.#named])
    this.#isDirty = true
    if (!this.#isSaving) void this.#save()
  }

  async #save(): Promise<void> {
    this.#isSaving = true
    try {
      while (this.#isDirty && !this.#isClosed) {
        this.#isDirty = false
        await this.#write()
      }
      if (this.#isClosed) return
      this.#stored = this.#named
      // Wake the fetches from which records were withheld.
      for (const partition of this.#replicas.onlinePartitions()) partition.wakeLater()
    } catch (error) {
      this.#ports.logger.warn({ err: error }, `cannot update ${this.#folder}/${ABSENCE_FILE}: followers may lag`)
      this.#isDirty = true
      this.#checkLater()
    } finally {
      this.#isSaving = false
    }
  }

  async #write(): Promise<void> {
    const { disk } = this.#ports
    const path = `${this.#folder}/${ABSENCE_FILE}`
    const remove = async (): Promise<void> => {
      if (this.#isClosed) return
      await disk.removeAsync(path)
      await disk.syncDirectoryAsync(this.#folder)
    }
    if (this.#absences.size === 0) return remove()
    const content = formatAbsences(this.#lineage!, [...this.#absences.values()])
    // Having no file is always safe, and a full disk must not keep a follower from catching up.
    await disk.replaceFileAsync(path, content, () => this.#isClosed).catch(remove)
  }
}
