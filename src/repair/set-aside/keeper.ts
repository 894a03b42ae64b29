import type { LogDirectory } from '#storage/directory/log-directory.js'
import { isDiskError } from '#storage/disk.js'
import type { SetAsideEntry } from '#storage/set-aside/entry.js'
import { type Chore, Housekeeping } from '../../replication/housekeeping/housekeeping.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { entriesToGiveUp, type SetAsideLimits } from './limits.js'

export interface KeeperParts {
  readonly directories: readonly LogDirectory[]
  readonly clock: Clock
  /** Returns the current wall time for decisions about expiry. The default is `clock.wallTime`. */
  readonly expiryTime?: () => number
  /** Returns how a user has deleted an entry's records, or null if the entry must stay. */
  readonly findDeletion?: (entry: SetAsideEntry) => string | null
  readonly logger: Logger
  readonly limits: SetAsideLimits
}

const CHECK_MS: Millis = 5000

/** Reports a node's set-aside records in the broker log, and deletes them at their limits or after a user's deletion. */
export class SetAsideKeeper {
  /** How many set-aside entries this process has deleted that probably held lost records (the kind `loss`). */
  lossesGivenUp = 0
  readonly #parts: KeeperParts
  readonly #housekeeping: Housekeeping
  readonly #failures: OnceLog
  readonly #announced = new WeakSet<SetAsideEntry>()
  /** Directories that must be scanned for new entries. Other directories are scanned only while they have entries. */
  readonly #unread: Set<LogDirectory>
  #isClosed = false

  constructor(parts: KeeperParts) {
    this.#parts = parts
    this.#housekeeping = new Housekeeping(parts.clock, parts.logger)
    this.#failures = new OnceLog(parts.clock, (fields, message) => parts.logger.warn(fields, message))
    this.#unread = new Set(parts.directories)
  }

  start(): void {
    for (const directory of this.#parts.directories) {
      const chore: Chore = {
        name: 'the check of records that are set aside',
        initialDelayMs: 0,
        intervalMs: () => CHECK_MS,
        run: () => (this.#needsCheck(directory) ? this.#check(directory) : undefined),
      }
      this.#housekeeping.add(chore)
      directory.setAside.onSkipped = ({ topic, partition, startOffset, endOffset, reason }) => {
        const text = `the disk is nearly full, so records of ${topic}-${partition} are dropped without a copy: ${reason}`
        this.#parts.logger.warn({ startOffset, endOffset }, text)
      }
      directory.setAside.onAdded = entry => {
        if (entry === null) {
          this.#unread.add(directory)
          this.#housekeeping.hurry(chore, 0)
        } else this.#announce(directory, entry)
      }
    }
  }

  close(): void {
    this.#isClosed = true
    this.#housekeeping.close()
  }

  #isUsable(directory: LogDirectory): boolean {
    return !this.#isClosed && directory.offline === null && !directory.isClosed
  }

  #needsCheck(directory: LogDirectory): boolean {
    return this.#isUsable(directory) && (this.#unread.has(directory) || directory.setAside.entries.length > 0)
  }

  async #check(directory: LogDirectory): Promise<void> {
    const { setAside, io, path } = directory
    const { limits, clock, expiryTime = () => clock.wallTime() } = this.#parts
    this.#unread.delete(directory)
    await this.#attempt(directory, async () => {
      await setAside.refresh()
      await this.#attempt(directory, () => setAside.removeIncomplete())
      for (const entry of setAside.entries) if (entry.kind === 'loss') this.#announce(directory, entry)
      for (const entry of setAside.entries) {
        const why = this.#isUsable(directory) ? this.#parts.findDeletion?.(entry) : null
        if (why != null) await this.#attempt(directory, () => this.#giveUp(directory, entry, why))
      }
      if (setAside.entries.length === 0) return
      await io.measureSpace()
      for (const { entry, why } of entriesToGiveUp(setAside.entries, limits, io.disk.space(path), expiryTime())) {
        if (this.#isUsable(directory)) await this.#attempt(directory, () => this.#giveUp(directory, entry, why))
      }
    })
  }

  /** Runs `work`. A disk error is logged but leaves the directory online, as set-aside files are not essential. */
  async #attempt(directory: LogDirectory, work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!this.#isUsable(directory)) return
      if (!isDiskError(error)) throw error
      this.#unread.add(directory)
      this.#failures.warn({}, `cannot read or delete records that are set aside: ${(error as Error).message}`)
    }
  }

  async #giveUp(directory: LogDirectory, entry: SetAsideEntry, why: string): Promise<void> {
    await directory.setAside.remove(entry)
    if (entry.kind === 'loss') this.lossesGivenUp++
    const text = `deleted records of ${entry.topic}-${entry.partition} that were set aside: ${why}`
    this.#parts.logger[entry.kind === 'loss' ? 'warn' : 'info'](logFields(entry), text)
  }

  #announce({ absolutePath }: LogDirectory, entry: SetAsideEntry): void {
    if (this.#announced.has(entry)) return
    this.#announced.add(entry)
    const { logger } = this.#parts
    const text = `records of ${entry.topic}-${entry.partition} are set aside: ${entry.reason}`
    const advice = `This may be their last copy. See \`ottla set-aside list ${absolutePath}\``
    if (entry.kind === 'loss') logger.warn(logFields(entry), `${text}. ${advice}`)
    else logger.info(logFields(entry), text)
  }
}

function logFields({ path, startOffset, endOffset, bytes }: SetAsideEntry): object {
  return { folder: path, startOffset, endOffset, bytes }
}
