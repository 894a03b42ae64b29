/** Copies a cluster under one lease, and publishes the manifest with the next sequence number. */

import { HttpError } from '../../base/http.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import {
  type ClusterIdentity,
  type ClusterTraits,
  isOtherCluster,
  readIdentity,
} from '../../kafka-client/cluster-identity.js'
import { Failure, nullIfFailure } from '../../kafka-client/failure.js'
import type { Report } from '../transfer/report.js'
import type { SavedTopic } from '../transfer/saved.js'
import { findUnknownIds, listSchemaIds } from '../transfer/schema-ids.js'
import { SchemasReader } from '../transfer/schemas-reader.js'
import { findHiddenGroups } from '../transfer/source/hidden.js'
import { UNLISTED_NOTE } from '../transfer/source/registry.js'
import { isSelected } from '../transfer/source/selection.js'
import type { BackupOptions } from './back-up.js'
import type { Chain, ConcurrentBackup } from './chain.js'
import { findOmissions, omissionsText, selectionText } from './coverage.js'
import { type ErasurePlan, findRepackedLogs, planErasure, Repacker } from './erasure.js'
import { sequenceOf } from './format/keys.js'
import type { BackupManifest } from './format/manifest.js'
import { readBatches, startOffsetsOf } from './format/read-batches.js'
import type { RunStart } from './format/receipt.js'
import { findSchemasTopic } from './format/saved-schemas.js'
import { IndexWriter } from './index-writer.js'
import type { Lease } from './lease.js'
import { fetchMarks, type MarkState } from './mark.js'
import { OBJECT_BYTES, ObjectWriter } from './object-writer.js'
import {
  addedTo,
  listAbsentGroups,
  reportMirroredCommits,
  savedGroups,
  savedTopics,
  withLosses,
} from './saved-state.js'
import { reportAbsentTopics } from './source/absent-topics.js'
import { readClusterOptions } from './source/cluster-options.js'
import { Partitions } from './source/partitions.js'
import { saveRegistry } from './source/registry.js'
import { readSecurity } from './source/security.js'
import { SourceSnapshotter } from './source/snapshot.js'
import type { StartingPoint } from './starting-point.js'

/** The maximum number of snapshots per run. A run retakes its snapshot if a concurrent backup finishes first. */
const SNAPSHOTS_MAX = 3
/** How far a full backup raises its sequence number on each retry, to get ahead of concurrent backups. */
const SEQUENCE_LEADS = [2, 20, 200, 2000]

export interface RunParts {
  readonly client: Client
  /** The cluster as it was when the backup began. */
  readonly cluster: ClusterIdentity
  readonly options: BackupOptions
  readonly chain: Chain
  readonly lease: Lease
  readonly report: Report
  readonly start: RunStart
  readonly from: StartingPoint
  /** The backup on which an incremental run would build. It is set for a full run too. */
  readonly previous: BackupManifest | null
  /** The sequence number of the latest full backup when this run began. */
  readonly generation: number
  /** Whether the cluster still has the group offsets that the base backup committed, which rules out a rollback. */
  readonly mark: MarkState
}

type Contents = Omit<
  BackupManifest,
  'id' | 'completedMs' | 'fullSequence' | 'clusterTraits' | 'index' | 'indexChunksMax'
>

export class BackupRun {
  /** Whether this full backup was numbered after a concurrent backup that may have newer data. */
  isBehind = false
  readonly #parts: RunParts
  readonly #writer: ObjectWriter
  readonly #partitions: Partitions
  readonly #snapshotter: SourceSnapshotter
  /** It is planned during the first snapshot, when the topics' configs are known. */
  #erasure: ErasurePlan = { topics: [], repacksAlways: false }

  constructor(parts: RunParts) {
    const { client, options, lease, report, start, from } = parts
    const writer = new ObjectWriter(lease, start, options.objectBytes ?? OBJECT_BYTES)
    const partitions = new Partitions(client, options, from, parts.mark, report, options.signal)
    const onProgress = () => options.onProgress(writer.bytes)
    const copierParts = { partitions, writer, report, wallTime: options.wallTime, onProgress }
    this.#parts = parts
    this.#writer = writer
    this.#partitions = partitions
    const check = () => {
      this.#erasure = planErasure(from.base, partitions.topics, options.wallTime(), options.trustsObjects === true)
      const { topics } = this.#erasure
      const readSaved = (names: ReadonlySet<string>) =>
        readBatches(lease.store, { ...from.base!, topics: topics.filter(({ name }) => names.has(name)) }, lease.signal)
      return { topics: new Set(topics.map(({ name }) => name)), readSaved }
    }
    this.#snapshotter = new SourceSnapshotter(copierParts, !options.without.includes('groups'), check)
  }

  /** Copies and publishes the backup. Resolves with null if a concurrent full backup has made its base obsolete. */
  async complete(): Promise<BackupManifest | null> {
    const { chain, lease, options } = this.#parts
    try {
      for (let count = 1, highest = sequenceOf(lease.id) - 1; ; count++) {
        const contents = await this.#save()
        const concurrent = await chain.findConcurrent(highest)
        if (this.#isReplaced(concurrent)) return null
        const isLast = concurrent.length === 0 || count === SNAPSHOTS_MAX
        // Our sequence number must be higher than those of concurrent backups with older data. If we take another
        // snapshot, that is all of them. On the last attempt, compare the snapshot times instead. A full backup always
        // goes last, so that later backups build on it.
        const earlier =
          isLast && !options.isFull ? concurrent.filter(({ timeMs }) => timeMs <= contents.timeMs) : concurrent
        highest = earlier[0]?.sequence ?? highest
        this.isBehind = options.isFull && concurrent.length > 0
        if (isLast) return await this.#publish(contents, highest + 1)
      }
    } finally {
      await this.#writer.settle()
    }
  }

  #isReplaced(concurrent: readonly ConcurrentBackup[]): boolean {
    const { options, generation } = this.#parts
    return !options.isFull && concurrent.some(({ fullSequence }) => fullSequence > generation)
  }

  /** Takes a snapshot, and resolves when its records are durable. A second call copies only what is new. */
  async #save(): Promise<Contents> {
    const { client, options, report, start, from, previous } = this.#parts
    const partitions = this.#partitions
    const snapshot = await this.#snapshotter.take()
    const base = start.base === null ? null : previous
    const saved = withLosses(savedTopics(snapshot, partitions, from.hasUncutCommits, report), previous)
    reportMirroredCommits(snapshot, partitions, base, from.hasUncutCommits, report)
    const groups = options.without.includes('groups') ? null : savedGroups(snapshot, saved, base, report)
    const groupsAndOptions = await readClusterOptions(client, groups, previous, report)
    const topics = [...saved, ...(await this.#saveSchemas(saved))]
    await this.#reportUnknownSchemas({ topics, ...groupsAndOptions })
    const expected = [...(previous?.topics.map(({ name }) => name) ?? []), ...(previous?.refusedTopics ?? [])]
    const refusedTopics = await reportAbsentTopics(partitions, options, topics, expected, report)
    if (groups !== null) report.add(await findHiddenGroups(client, listAbsentGroups(groups, previous)))
    const security = await readSecurity(client, options.without, report)
    await this.#writer.finish()
    const logs = snapshot.topics.flatMap(({ logs }) => logs)
    return {
      timeMs: snapshot.timeMs,
      clusterId: start.clusterId,
      selection: start.selection,
      producerIdMax: logs.reduce((most, log) => Math.max(most, log.producerIdMax), base?.producerIdMax ?? -1),
      topics,
      ...(options.allowGaps && { allowGaps: options.allowGaps }),
      ...(options.allowUnknownSchemas && { allowUnknownSchemas: options.allowUnknownSchemas }),
      refusedTopics,
      ...groupsAndOptions,
      hasExactOffsets: snapshot.hasExactOffsets,
      ...security,
      problems: report.problems,
      notes: report.notes,
      standingNotes: report.standingNotes,
      addedBytes: this.#writer.bytes,
    }
  }

  async #saveSchemas(saved: readonly SavedTopic[]): Promise<SavedTopic[]> {
    const { options, report, from } = this.#parts
    if (!isSelected(options, SCHEMAS_TOPIC) || saved.some(({ name }) => name === SCHEMAS_TOPIC)) return []
    const registry = await options.registry()
    if (registry === null) return []
    const before = from.topics.find(({ name, id }) => name === SCHEMAS_TOPIC && id === null)
    try {
      const topic = await saveRegistry(registry, before, this.#writer, options.wallTime())
      report.noteStanding(UNLISTED_NOTE)
      return [topic]
    } catch (error) {
      if (!(error instanceof HttpError)) throw error
      const extent = before ? 'those of the previous backup' : 'left out'
      report.problem('schemas-not-copied', `The schemas are ${extent}: ${error.message}`)
      return before === undefined ? [] : [before]
    }
  }

  /** Reports the topics whose records name schemas that this backup lacks. */
  async #reportUnknownSchemas(contents: Pick<Contents, 'topics' | 'brokerOptions'>): Promise<void> {
    const { client, options, report } = this.#parts
    const topics = contents.topics.filter(({ schemaIds }) => schemaIds !== undefined)
    if (topics.length === 0 || !isSelected(options, SCHEMAS_TOPIC)) return
    const saved = findSchemasTopic(contents)
    // The user has named this registry, or the source is so old that we cannot tell its topic from such a registry.
    if (saved?.id === null) return
    const reader = new SchemasReader(client, saved?.name ?? SCHEMAS_TOPIC, options.signal)
    // If the topic cannot be read, its partition has a problem already.
    if (saved !== undefined && (await reader.read().catch(nullIfFailure)) === null) return
    const known = listSchemaIds(reader.log.content)
    for (const { name, schemaIds } of topics) report.add(findUnknownIds(name, schemaIds!, known, '--registry'))
  }

  /**
   * Writes the index and the manifest. Another backup may publish at the same time, so each run lists the manifests
   * again afterwards: at least one of the two then sees the other.
   */
  async #publish(contents: Contents, firstSequence: number): Promise<BackupManifest | null> {
    const { options, chain, lease, from, report } = this.#parts
    const added = addedTo(contents.topics, [...from.objects, ...this.#writer.objects])
    const repacker = new Repacker({
      lease,
      logs: findRepackedLogs(this.#erasure, contents.topics),
      firstNumber: this.#writer.objects.length,
      objectBytes: options.objectBytes ?? OBJECT_BYTES,
      note: text => report.note(text),
    })
    const index = await new IndexWriter(lease, startOffsetsOf(contents.topics)).write(from.index, added, repacker)
    await from.expectObjects()
    const clusterTraits = await this.#confirmCluster()
    for (let count = 0, sequence = firstSequence; ; count++) {
      const fullSequence = options.isFull ? sequence : this.#parts.generation
      const place = { id: lease.idAt(sequence), completedMs: options.wallTime(), fullSequence }
      const manifest = this.#withOmissions({ ...place, ...contents, notes: report.notes, clusterTraits, ...index })
      await lease.publish(manifest)
      const concurrent = await chain.findConcurrent(sequence - 1, manifest.id)
      if (!options.isFull) return this.#isReplaced(concurrent) ? null : manifest
      if (!concurrent.some(one => one.fullSequence < sequence)) return manifest
      const lead = SEQUENCE_LEADS[count]
      if (lead === undefined) throw new Failure('other backups keep overtaking this one. Stop them, and run it again')
      this.isBehind = true
      sequence = concurrent[0]!.sequence + lead
    }
  }

  /** Rejects if another cluster has taken the address during the backup. Resolves with the traits to save. */
  async #confirmCluster(): Promise<ClusterTraits> {
    const { client, cluster, options } = this.#parts
    // A Kafka cluster is recognized by its `__consumer_offsets`. If our mark is going to create that topic, let the
    // lookup of the mark create it now, so that the first manifest has its id too.
    if (cluster.traits.offsetsTopicId === null && options.markName !== undefined)
      await fetchMarks(client, options.markName)
    const current = await readIdentity(client)
    if (isOtherCluster(cluster, current)) throw new Failure('the cluster was replaced')
    return { ...cluster.traits, ...current.traits }
  }

  #withOmissions(manifest: BackupManifest): BackupManifest {
    const { previous, start } = this.#parts
    const omissions = previous === null ? [] : findOmissions(manifest, previous)
    if (omissions.length === 0) return manifest
    const flags = selectionText(start.selection)
    const subject = flags === '' ? 'This backup' : `This backup (${flags})`
    const note = `${subject} lacks what backup ${previous!.id} has: ${omissionsText(omissions)}.`
    return { ...manifest, notes: [...manifest.notes, note] }
  }
}
