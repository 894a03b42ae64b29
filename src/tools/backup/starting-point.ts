/** The records that a run need not copy: those of its base backup, and those uploaded by interrupted runs. */
import { sum } from '../../base/lists.js'
import { Failure } from '../../kafka-client/failure.js'
import type { Report } from '../transfer/report.js'
import type { SavedPartition, SavedTopic } from '../transfer/saved.js'
import { SavedLog } from '../transfer/source/saved-log.js'
import { isDamage } from './format/document.js'
import { type DataObject, neededPart } from './format/index-pages.js'
import { chunkEnd, listDataSizes } from './format/listing.js'
import type { BackupManifest } from './format/manifest.js'
import { neededObjects, startOffsetsOf } from './format/read-batches.js'
import type { Receipt, RunPrefix } from './format/receipt.js'
import { readReceipts } from './interrupted-runs.js'
import type { Lease } from './lease.js'
import { reportUnsaved } from './source/copier.js'

export class StartingPoint {
  /** The data objects of interrupted runs. No index lists them yet. */
  readonly objects: DataObject[] = []
  /** The last interrupted run that this run continues, or null. */
  parent: RunPrefix | null = null
  /** Whether the saved records may have a transaction's COMMIT marker in some partitions but not in others. */
  hasUncutCommits: boolean
  /** The index of the base backup. Null if there is no base, or its index cannot be read. */
  index: Pick<BackupManifest, 'index' | 'indexChunksMax'> | null
  readonly #lease: Lease
  readonly base: BackupManifest | null
  readonly #report: Report
  readonly #nowMs: number
  readonly #topics: Map<string, SavedTopic & { readonly partitions: SavedPartition[] }>

  constructor(lease: Lease, base: BackupManifest | null, report: Report, nowMs: number) {
    this.#lease = lease
    this.base = base
    this.#report = report
    this.#nowMs = nowMs
    this.#topics = new Map(base?.topics.map(topic => [topic.name, { ...topic, partitions: [...topic.partitions] }]))
    this.index = base
    this.hasUncutCommits = this.topics.some(({ partitions }) => partitions.some(one => one.lateCommits.length > 0))
  }

  get topics(): SavedTopic[] {
    return [...this.#topics.values()]
  }

  async resume(runs: readonly RunPrefix[]): Promise<void> {
    for await (const [receipt, prefix] of readReceipts(this.#lease.store, runs, this.#lease.signal)) {
      this.#apply(receipt)
      this.parent = prefix
    }
    if (this.parent === null) return
    const mebibytes = (sum(this.objects.map(({ size }) => size)) / 2 ** 20).toFixed(1)
    this.#report.note(`This backup continues an unfinished one, which had uploaded ${mebibytes} MiB.`)
  }

  /** Discards the base backup's copies of some topics. Fresh copies made by interrupted runs are kept. */
  dropTopics(isDropped: (name: string) => boolean): void {
    const logs = startOffsetsOf(this.base?.topics.filter(({ name }) => isDropped(name)) ?? [])
    for (const { name, partitions } of this.#topics.values()) {
      for (const [at, { log }] of partitions.entries()) if (logs.has(log)) partitions[at] = this.#uncopied(name, at)
    }
  }

  /** Drops the logs whose objects are missing or truncated, so that they are copied again. Reads no records. */
  async dropBrokenLogs(): Promise<void> {
    if (this.#topics.size === 0) return
    const { store, signal } = this.#lease
    const sizes = await listDataSizes(store, signal)
    const startOffsets = startOffsetsOf(this.topics)
    const reasons = new Map<string, string>()
    const check = (object: DataObject) => {
      for (const chunk of neededPart(object, startOffsets)?.chunks ?? []) {
        if (chunkEnd(chunk) > (sizes.get(object.key) ?? 0))
          reasons.set(chunk.log, `${object.key} is missing or too short`)
      }
    }
    this.objects.forEach(check)
    try {
      if (this.base !== null) for await (const object of neededObjects(store, this.base, signal)) check(object)
    } catch (error) {
      if (!isDamage(error)) throw error
      this.index = null
      for (const log of startOffsetsOf(this.base!.topics).keys()) reasons.set(log, error.message)
    }
    for (const { name, partitions } of this.#topics.values()) {
      for (const [at, { log }] of partitions.entries()) {
        if (!reasons.has(log)) continue
        this.#report.note(
          `Earlier backups of '${name}' cannot be restored, so it is copied again: ${reasons.get(log)}.`,
        )
        partitions[at] = this.#uncopied(name, at)
      }
    }
  }

  /** Checks that the interrupted runs' objects still exist. An older Ottla version may have pruned them. */
  async expectObjects(): Promise<void> {
    if (this.objects.length === 0) return
    const sizes = await listDataSizes(this.#lease.store, this.#lease.signal)
    const lost = this.objects.find(({ key }) => !sizes.has(key))
    if (lost !== undefined) throw new Failure(`${lost.key} was deleted during the backup. Run it again`)
  }

  #apply({ object, hasCommits, topics }: Receipt): void {
    const continued = new Set<string>()
    for (const { logs, ...topic } of topics) {
      const { name, id } = topic
      if (this.#topics.get(name)?.id !== id) this.#topics.set(name, { ...topic, replicationFactor: 0, partitions: [] })
      const { partitions } = this.#topics.get(name)!
      for (const { partition, after } of logs) {
        while (partitions.length <= partition) partitions.push(this.#uncopied(name, partitions.length))
        const before = partitions[partition]!
        if (!before.isUnfinished && before.log !== after.log)
          reportUnsaved(this.#report, { topic: name, partition }, before.endOffset, after.startOffset)
        partitions[partition] = after
        continued.add(after.log)
      }
    }
    this.objects.push({ ...object, chunks: object.chunks.filter(({ log }) => continued.has(log)) })
    this.hasUncutCommits ||= hasCommits
  }

  #uncopied(topic: string, partition: number): SavedPartition {
    const empty = new SavedLog({ topic, partition }, null).saved(new Set(), this.#nowMs)
    return { ...empty, isStale: true, isUnfinished: true }
  }
}
