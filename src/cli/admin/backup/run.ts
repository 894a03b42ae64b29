/** `ottla backup DESTINATION` */
import { backUp, OtherClusterError } from '../../../backup/back-up.js'
import { type Manifest, NewerFormatError } from '../../../backup/format/manifest.js'
import { commitMark } from '../../../backup/mark.js'
import { planPrune, prune } from '../../../backup/prune.js'
import { backupGroupOf } from '../../../kafka-client/backup-groups.js'
import { Failure, Status, suggestion, usage } from '../../../kafka-client/failure.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { StoreFailure } from '../../../object-store/store-failure.js'
import { pause } from '../../../runtime/node/pause.js'
import { now, wallTime } from '../../../runtime/node/real-time.js'
import type { Session } from '../session.js'
import { counted, sizeText } from '../table.js'
import { FULL_REMEDY, isDamage, prunedOf, summaryOf, withDestination } from './destination.js'

const INCOMPLETE_STATUS = 4
/** A prune reads all manifests that it keeps, so `--follow` prunes only this often within the time of `--keep`. */
const PRUNES_PER_KEEP = 20
const RETRY_MS_MAX = 60_000

interface Options {
  readonly topics?: readonly string[]
  readonly exclude?: readonly string[]
  readonly without?: readonly string[]
  readonly follow?: number
  readonly keep?: number
  readonly full?: boolean
  readonly takeOver?: boolean
  readonly name?: string
  readonly group: boolean
}

export async function run(session: Session, options: Options, destination: string): Promise<void> {
  const similar = /^[a-z]+$/.test(destination) ? suggestion(destination, ['list', 'verify', 'prune']) : ''
  if (similar) throw usage(`for a folder of this name, write ./${destination}${similar}`)
  await withDestination(destination, async (store, signal) => {
    // This ends the requests in progress.
    signal.addEventListener('abort', () => session.client.close())
    const rounds = new Rounds(session, options, store, signal)
    try {
      if (options.follow !== undefined) return await rounds.follow(options.follow)
      const { problems } = await rounds.next()
      if (problems.length === 0) return
      throw new Failure(`the backup can be restored, but has ${counted(problems.length, 'problem')}`, INCOMPLETE_STATUS)
    } catch (error) {
      throw signal.aborted ? signal.reason : error
    }
  })
}

class Rounds {
  readonly #session: Session
  readonly #options: Options
  readonly #store: ObjectStore
  readonly #signal: AbortSignal
  #isFirst = true
  #pruneAtMs = 0
  /** Those of the previous round, which are not repeated. */
  #warnings = new Set<string>()

  constructor(session: Session, options: Options, store: ObjectStore, signal: AbortSignal) {
    this.#session = session
    this.#options = options
    this.#store = store
    this.#signal = signal
  }

  /** A failure of the first backup ends the command, because it is usually a mistake in the arguments. */
  async follow(intervalMs: number): Promise<void> {
    while (!this.#signal.aborted) {
      let nextAtMs = now() + intervalMs
      try {
        await this.next()
      } catch (error) {
        const isFinal = error instanceof OtherClusterError || error instanceof NewerFormatError
        if (this.#isFirst || isFinal || this.#signal.aborted) throw error
        this.#session.terminal.note(`The backup has failed, and will be tried again: ${(error as Error).message}`)
        nextAtMs = now() + Math.min(intervalMs, RETRY_MS_MAX)
      }
      await pause(Math.max(0, nextAtMs - now()), this.#signal)
    }
  }

  async next(): Promise<Manifest> {
    const session = this.#session
    const { topics = [], exclude = [], without = [], full = false, takeOver = false } = this.#options
    const manifest = await backUp(session.client, this.#store, {
      topics,
      exclude,
      without,
      isFull: full && this.#isFirst,
      takesOver: takeOver && this.#isFirst,
      registry: () => session.registry(),
      signal: this.#signal,
      wallTime,
      onProgress: bytes => session.terminal.progress(`Saved ${sizeText(bytes)}`),
    }).catch(error => {
      throw isDamage(error) ? new Failure(`${error.message}. ${FULL_REMEDY}`) : error
    })
    this.#isFirst = false
    const summary = summaryOf(manifest)
    const contents = [counted(summary.topics, 'topic'), counted(summary.groups, 'group')].join(' and ')
    const line = `Backup ${summary.id} has ${contents} as of ${summary.time}. It added ${sizeText(summary.addedBytes)}.`
    await session.show(summary, [line])
    const notes = [...manifest.notes, ...(await this.#mark(manifest))]
    const warnings = [...manifest.problems.map(text => `Problem: ${text}`), ...notes.map(text => `Note: ${text}`)]
    for (const warning of warnings) if (!this.#warnings.has(warning)) session.terminal.note(warning)
    this.#warnings = new Set(warnings)
    await this.#prune()
    return manifest
  }

  /** Resolves with a note if it fails. */
  async #mark(manifest: Manifest): Promise<string[]> {
    const { url } = this.#store
    const { group, follow = null, name = url.split('?')[0]!.split(/[/\\]/).findLast(Boolean) ?? 'root' } = this.#options
    if (!group) return []
    const { completedMs, problems } = manifest
    const mark = { completedMs, destination: url, intervalMs: follow, problems: problems.length }
    try {
      await commitMark(this.#session.client, name, manifest, mark)
      return []
    } catch (error) {
      if (!(error instanceof Failure) || this.#signal.aborted) throw error
      return [`Monitoring will not see this backup in group ${backupGroupOf(name)} (--no-group): ${error.message}`]
    }
  }

  async #prune(): Promise<void> {
    const { keep, follow } = this.#options
    if (keep === undefined || now() < this.#pruneAtMs) return
    this.#pruneAtMs = now() + keep / PRUNES_PER_KEEP
    const { terminal } = this.#session
    try {
      const plan = await planPrune(this.#store, keep, wallTime(), this.#signal)
      await prune(this.#store, plan, this.#signal)
      if (plan.expired.length + plan.objects.length > 0) terminal.note(`Deleted ${prunedOf(plan).text}.`)
    } catch (error) {
      if (!(error instanceof StoreFailure)) throw error
      const message = isDamage(error)
        ? `old backups were not pruned, because one that stays cannot be restored: ${error.message}. ${FULL_REMEDY}`
        : `the backup is complete, but old ones were not pruned: ${error.message}`
      if (follow === undefined) throw new Failure(message, Status.FAILED)
      terminal.note(`Problem: ${message}`)
    }
  }
}
