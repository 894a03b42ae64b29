/** Builds the directories of new nodes from a backup. No node runs meanwhile. See docs/operate/restore.md. */

import type { Disk } from '#storage/disk.js'
import { maxTimestampAt } from '#storage/segment/any-batch.js'
import { sum, unique } from '../../../base/lists.js'
import { type BrokerConfig, directoriesOf } from '../../../config/broker-config.js'
import { EMPTY_CONFIG } from '../../../config/layers.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import type { BackupManifest } from '../format/manifest.js'
import { readBatches, type SavedBatches } from '../format/read-batches.js'
import type { BackupChoices } from './choice.js'
import { type ClusterFolder, RestoreDirectories } from './destination.js'
import { type ExpiringTopic, expectNoOverdueRecords, findExpiringTopics } from './expiry.js'
import { checkLabelIsNew } from './identity.js'
import { type PlanChoices, planRestore } from './plan.js'
import type { RestorePlan } from './plan-types.js'
import { noteTimestamp, readSource, type Source } from './source.js'
import { checkNodes, type LocalNode, writeNodes } from './write-nodes.js'

export interface RestoreOptions extends BackupChoices, PlanChoices {
  readonly store: ObjectStore
  readonly disk: Disk
  /** The nodes to restore. Planning uses the first node's config. */
  readonly nodes: readonly LocalNode[]
  /** Whether this restore runs on several machines with one `--label`. If so, we check that the label is new. */
  readonly sharesLabel?: boolean
  readonly folder?: ClusterFolder | undefined
  readonly signal?: AbortSignal | undefined
}

export class Restore {
  readonly plan: RestorePlan
  /** Messages about everything that differs from the old cluster. */
  readonly notes: string[]
  /** The options of the first node, with the dynamic defaults of the plan. */
  readonly #broker: BrokerConfig
  readonly #options: RestoreOptions
  readonly #source: Source
  readonly #destination: RestoreDirectories

  /** Chooses the backup, plans the restore and checks the directories, without changing any file. */
  static async prepare(options: RestoreOptions): Promise<Restore> {
    const { store, disk, nodes, folder = null, signal } = options
    const directories = unique(nodes.flatMap(({ config }) => directoriesOf(config.node)))
    const destination = new RestoreDirectories(disk, directories, folder)
    destination.expectNoData()
    const source = await readSource(store, options, nodes[0]!.config.get('registry.topic')!, signal)
    const restore = new Restore(options, source, destination)
    if (options.sharesLabel) restore.notes.push(...(await checkLabelIsNew(restore.plan, restore.#broker, signal)))
    return restore
  }

  private constructor(options: RestoreOptions, source: Source, destination: RestoreDirectories) {
    this.#options = options
    this.#source = source
    this.#destination = destination
    const { config } = options.nodes[0]!
    const [plan, notes] = planRestore(source, config, options)
    this.#broker = config.withDynamic(plan.defaults, EMPTY_CONFIG).config
    this.plan = plan
    this.notes = [...source.notes, ...notes]
    checkNodes(plan, options.nodes, options.disk)
  }

  /** The backup's manifest, reduced to the topics and offsets that are restored. */
  get manifest(): BackupManifest {
    return this.#source.manifest
  }

  get cutProblems(): Source['cutProblems'] {
    return this.#source.cutProblems
  }

  /** Sums the bytes that these nodes will hold, counting either every replica or each partition once. */
  bytesOf(nodeIds: readonly number[], counting: 'replicas' | 'partitions'): number {
    const ofTopics = this.plan.topics.map(({ partitions, replicas }) =>
      partitions.map(({ bytes }, index) => {
        const copies = replicas[index]!.filter(id => nodeIds.includes(id)).length
        return bytes * (counting === 'replicas' ? copies : Math.min(copies, 1))
      }),
    )
    return sum(ofTopics.map(sum))
  }

  /**
   * Lists the topics that retention will trim soon after startup, each with the limit that it exceeds. The list may be
   * incomplete before `run`.
   */
  expiringTopics(nowMs: number): ExpiringTopic[] {
    return findExpiringTopics(this.plan.topics, this.#broker, name => this.#source.oldestMs.get(name), nowMs)
  }

  /** Rejects if retention would delete restored records that a running cluster would have deleted long ago. */
  expectNoOverdueRecords(nowMs: number): Promise<void> {
    return expectNoOverdueRecords(this.#options, this.#source, this.plan.topics, this.#broker, nowMs)
  }

  /** Writes the nodes' directories. It reports progress by calling `onBytes` with the size of each chunk. */
  run(onBytes: (bytes: number) => void = () => {}): Promise<void> {
    return writeNodes(this.plan, this.#options.nodes, this.#destination, isWanted => this.#read(isWanted, onBytes))
  }

  async *#read(
    isWanted: (topic: string, partition: number) => boolean,
    onBytes: (bytes: number) => void,
  ): AsyncGenerator<SavedBatches> {
    const { store, signal } = this.#options
    const { manifest, oldestMs } = this.#source
    // Give unwanted partitions a start offset beyond their end, so that `readBatches` skips them.
    const topics = manifest.topics.map(topic => ({
      ...topic,
      partitions: topic.partitions.map((saved, index) =>
        isWanted(topic.name, index) ? saved : { ...saved, startOffset: Number.MAX_SAFE_INTEGER },
      ),
    }))
    for await (const batches of readBatches(store, { ...manifest, topics }, signal)) {
      signal?.throwIfAborted()
      noteTimestamp(oldestMs, batches.topic.name, maxTimestampAt(batches.bytes, 0))
      yield batches
      onBytes(batches.bytes.length)
    }
  }
}
