import type { Absence } from '#protocol/ottla/log-ends-tag.js'
import type { Disk } from '#storage/disk.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import { type MetadataImage, NO_LEADER } from '../../metadata/image.js'
import { findLineageId } from '../../metadata/registration/integrity-feature.js'
import { absentEpochOf } from '../../metadata/registration/recovery-features.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { ReplicaManager } from '../../replication/replica-manager.js'
import { ignoreLogError } from '../../replication/replication-error.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { ABSENCE_FILE, formatAbsences, parseAbsences, type StoredAbsence } from './absence-file.js'

/**
 * After a metadata change, we wait this long before we record which fenced brokers have stopped fetching from us. A
 * fenced broker that fetches during the wait is not recorded.
 */
const QUIET_MS: Millis = 1000

type Replicas = Pick<ReplicaManager, 'nodeId' | 'image' | 'onlinePartitions'>
type Ports = { readonly disk: Disk; readonly clock: Clock; readonly logger: Logger }

/**
 * Stores proof that the replicas on fenced brokers are not ahead of ours, so that an unclean recovery need not wait for
 * those brokers.
 *
 * When the broker of a replica is fenced, each in-sync replica syncs its log once per leader epoch, and stores a note,
 * called an Absence: "my log ended at this offset, and I have sent that broker nothing since". We may store the note
 * before the sync completes. If a crash then shortens the log to below that offset, the controller ignores the note.
 * See `absence-proof.ts`.
 *
 * Invariant: before we send records to a broker, we durably remove that broker from all stored notes.
 */
export class AbsentReplicas implements MetadataSubscriber {
  readonly name = 'absent replicas'
  readonly #replicas: Replicas
  readonly #folder: string
  readonly #ports: Ports
  /** For each local replica, its latest note of which fenced brokers got no records. Keyed by topic id and index. */
  readonly #absences = new Map<string, StoredAbsence>()
  /** The ids of all brokers that an entry of `#absences` lists as absent. */
  #named: ReadonlySet<number> = new Set()
  /**
   * The brokers that the file on disk may list as absent. It is null (unknown) until we first save the file, because
   * the previous process may have been killed before it synced its last change.
   */
  #stored: ReadonlySet<number> | null = null
  /** The brokers that have fetched since `#timer` was set. */
  readonly #heard = new Set<number>()
  #timer: Timer | null = null
  /** An id that changes whenever Kafka has run on this node; null until the file is loaded. */
  #lineage: string | null = null
  /** True while some broker is fenced or unregistered. Only then can a partition change make a broker absent. */
  #isWatching = false
  #isDirty = false
  #isSaving = false
  #isClosed = false

  constructor(replicas: Replicas, folder: string, ports: Ports) {
    this.#replicas = replicas
    this.#folder = folder
    this.#ports = ports
  }

  absenceOf({ topic, index }: Partition): Absence | undefined {
    return this.#absences.get(`${topic.id}:${index}`)
  }

  /**
   * On the first call, loads the file `absent-replicas`. After a change of brokers or partitions, schedules a check for
   * absent brokers. This method must get the first metadata before ReplicaManager does, so that no replica becomes
   * leader before the file is loaded.
   */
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

  /**
   * Called when a broker fetches, which means that it is no longer absent. Removes the broker from `#absences`. Returns
   * true if the broker must get no records yet, because the file on disk may still list it as absent.
   */
  withholds(brokerId: number): boolean {
    if (this.#timer !== null) this.#heard.add(brokerId)
    if (this.#named.has(brokerId)) {
      this.#withdraw(({ id }) => id === brokerId)
      this.#onChanged()
      this.#checkLater()
    }
    return this.#stored?.has(brokerId) ?? true
  }

  /** Removes each broker for which `isWrong` is true from `#absences`. Returns whether it has removed any. */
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

  /**
   * Updates `#absences`: removes the entries that the controller would ignore as outdated, and adds the fenced or
   * unregistered brokers that have stopped fetching.
   */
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

  /**
   * Stores a note that `brokers` have got no records of this partition since its current log end, and syncs the log.
   * Does nothing if a note from this leader epoch already lists all of them. Returns whether it has stored a note.
   */
  #state(partition: Partition, brokers: Absence['brokers']): boolean {
    const { topic, index, leaderId, leaderEpoch, isr, log } = partition
    const { nodeId } = this.#replicas
    // A replica outside the ISR writes no new note about absent brokers, but keeps its old note. If the replica was the
    // leader before a crash, the controller needs that old note for an unclean recovery.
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
    this.#stored &&= this.#stored.union(this.#named)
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
    // If the write fails, remove the file. Having no stored absences is always safe, and a full disk must not keep a
    // follower from catching up.
    await disk.replaceFileAsync(path, content, () => this.#isClosed).catch(remove)
  }
}
