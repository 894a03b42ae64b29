import type { Lineage } from '#storage/checkpoints/lineage.js'
import type { LoadReport, LogDirectory } from '#storage/directory/log-directory.js'
import { LogError } from '#storage/log-error.js'
import { inSlices } from '../../base/slices.js'
import type { MetadataSubscriber } from '../../metadata/delta.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { named } from '../../runtime/text.js'
import type { DynamicConfig } from '../dynamic-config.js'

/** How long loading may run before it yields to the event loop. */
const SLICE_MS: Millis = 20

/**
 * Loads the logs of all directories when the first metadata is published, because loading needs the topic options.
 * Subscribers that act on partitions come after this one.
 */
export class DirectoryLoader implements MetadataSubscriber {
  readonly name = 'log directories'
  readonly #directories: readonly LogDirectory[]
  readonly #config: DynamicConfig
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #lineage: () => Lineage | null
  #isLoaded = false

  constructor(
    directories: readonly LogDirectory[],
    config: DynamicConfig,
    clock: Clock,
    logger: Logger,
    lineage: () => Lineage | null = () => null,
  ) {
    this.#lineage = lineage
    this.#directories = directories
    this.#config = config
    this.#clock = clock
    this.#logger = logger
  }

  onMetadata(): void | Promise<void> {
    if (this.#isLoaded) return
    this.#isLoaded = true
    return this.#load(this.#lineage())
  }

  async #load(lineage: Lineage | null): Promise<void> {
    for (const directory of this.#directories) {
      if (directory.offline !== null) continue
      try {
        await this.#loadOne(directory, lineage)
      } catch (error) {
        // After a LogError the directory has taken itself offline. Continue with the other directories.
        if (!(error instanceof LogError)) throw error
        this.#logger.error({ err: error, directory: directory.path }, 'cannot load a log directory')
      }
    }
  }

  async #loadOne(directory: LogDirectory, lineage: Lineage | null): Promise<void> {
    const work = directory.load(topic => this.#config.ofTopic(topic), this.#clock.wallTime(), lineage)
    // Stop loading if the node was stopped meanwhile, because another process may already use the files.
    const isOver = (): boolean => directory.isClosed
    const report = await inSlices(work, { clock: this.#clock, sliceMs: SLICE_MS, isOver })
    if (report !== undefined) this.#report(directory, report)
  }

  #report(directory: LogDirectory, report: LoadReport): void {
    const { logs, recoveries, ignored, notes } = report
    for (const recovery of recoveries) {
      if (recovery.truncated !== null) this.#logger.warn({ ...recovery }, 'truncated a log to its last valid batch')
      else if (recovery.notes.length > 0) this.#logger.warn({ ...recovery }, 'repaired a log')
      else this.#logger.debug({ ...recovery }, 'recovered a log')
    }
    for (const note of notes) this.#logger.warn({ directory: directory.path }, note)
    if (ignored.length > 0) {
      const fields = { directory: directory.path, ignored: named(ignored) }
      this.#logger.warn(fields, 'ignoring folders that are not logs')
    }
    const wasClean = directory.wasCleanShutdown
    if (logs > 0)
      this.#logger.debug(
        { directory: directory.path, logs, recovered: recoveries.length, wasClean },
        'loaded the logs of a directory',
      )
  }
}
