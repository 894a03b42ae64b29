/** `ottla backup DESTINATION`: makes one backup, or with --follow one after each interval. */

import { closingCommand } from '../../../base/closing-command.js'
import { backupGroupOf } from '../../../kafka-client/admin/backup-groups.js'
import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import { Failure, suggestion, usage } from '../../../kafka-client/failure.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { now, pause, wallTime } from '../../../runtime/node/real-time.js'
import { OtherClusterError } from '../../../tools/backup/chain.js'
import { FULL_REMEDY, isDamage } from '../../../tools/backup/format/document.js'
import { DATA, parseManifestKey } from '../../../tools/backup/format/keys.js'
import { type BackupManifest, NewerFormatError } from '../../../tools/backup/format/manifest.js'
import { BackupJob, PruneError } from '../../../tools/backup/job.js'
import { type Keep, monthsAdvice } from '../../../tools/backup/keep.js'
import { commitMark, expectEarlierBackups } from '../../../tools/backup/mark.js'
import type { PrunePlan } from '../../../tools/backup/prune.js'
import { textOf } from '../../../tools/transfer/report.js'
import type { AdminSession } from '../session.js'
import { counted, sizeText } from '../table.js'
import { summarizeBackup, summarizePrune, withDestination } from './destination.js'

const INCOMPLETE_STATUS = 4
const RETRY_MS_MAX = 60_000

interface Options {
  readonly topics?: readonly string[]
  readonly exclude?: readonly string[]
  readonly without?: readonly string[]
  readonly allowGaps?: readonly string[]
  readonly allowUnknownSchemas?: readonly string[]
  readonly follow?: number
  readonly keep?: Keep
  readonly full?: boolean
  readonly takeOver?: boolean
  readonly name?: string
  readonly group: boolean
  readonly registry?: string | false
}

export async function run(session: AdminSession, options: Options, destination: string): Promise<void> {
  const similar = /^[a-z]+$/.test(destination) ? suggestion(destination, ['list', 'verify', 'prune']) : ''
  if (similar) throw usage(`for a folder of this name, write ./${destination}${similar}`)
  const advice = options.keep && monthsAdvice(options.keep)
  if (advice) session.terminal.note(`Note: --keep ${options.keep!.text} deletes no backup, because ${advice}.`)
  await withDestination(destination, async (store, signal) => {
    // Closing the client ends the requests in progress.
    signal.addEventListener('abort', () => session.client.close())
    const rounds = new BackupRunner(session, options, store, signal)
    try {
      await rounds.checkDestination()
      if (options.follow !== undefined) return await rounds.follow(options.follow)
      const { problems } = await rounds.next()
      if (problems.length === 0) return
      throw new Failure(`the backup can be restored, but has ${counted(problems.length, 'problem')}`, INCOMPLETE_STATUS)
    } catch (error) {
      throw signal.aborted ? signal.reason : error
    }
  })
}

/** Schemas are saved as a topic, so `--without schemas` excludes that topic. */
function listExcluded({ exclude = [], without = [] }: Options): readonly string[] {
  return without.includes('schemas') && !exclude.includes(SCHEMAS_TOPIC) ? [...exclude, SCHEMAS_TOPIC] : exclude
}

function isBackupContent(key: string): boolean {
  return (key.startsWith(DATA) && key.endsWith('.batches')) || parseManifestKey(key) !== null
}

class BackupRunner {
  readonly #session: AdminSession
  readonly #options: Options
  readonly #store: ObjectStore
  readonly #signal: AbortSignal
  readonly #job: BackupJob
  /** The warnings of the previous backup. They are not printed again. */
  #warnings = new Set<string>()

  constructor(session: AdminSession, options: Options, store: ObjectStore, signal: AbortSignal) {
    this.#session = session
    this.#options = options
    this.#store = store
    this.#signal = signal
    const { topics = [], full = false, takeOver = false, keep, allowGaps, allowUnknownSchemas } = options
    const exclude = listExcluded(options)
    const without = options.without?.filter(part => part !== 'hidden' && part !== 'schemas') ?? []
    const acceptances = { allowGaps, allowUnknownSchemas, acceptsHidden: options.without?.includes('hidden') }
    const flags = { topics, exclude, without, isFull: full, takesOver: takeOver, keep, markName: this.#markName }
    const onProgress = (bytes: number) => session.terminal.progress(`Saved ${sizeText(bytes)}`)
    const ports = { registry: () => session.registry(), signal, wallTime, onProgress }
    this.#job = new BackupJob(
      session.client,
      store,
      { ...flags, ...acceptances, ...ports },
      {
        onBackup: manifest => this.#announce(manifest),
        onPruned: plan => this.#announcePrune(plan),
      },
    )
  }

  async checkDestination(): Promise<void> {
    const { url } = this.#store
    const exposure = await this.#store.findExposure?.(isBackupContent, this.#signal)
    if (exposure) {
      const remedy = `To close it, run \`${closingCommand(url, exposure)}\`.`
      this.#session.terminal.note(`Note: every user of this machine can read the earlier backups in ${url}. ${remedy}`)
    }

    const name = this.#markName
    if (name === undefined || this.#options.full) return
    await expectEarlierBackups(this.#session.client, name, this.#store, this.#signal)
  }

  /**
   * Makes a backup after each interval, and retries failed backups. If the first backup fails, the command ends,
   * because the cause is usually a mistake in the arguments.
   */
  async follow(intervalMs: number): Promise<void> {
    while (!this.#signal.aborted) {
      let nextAtMs = now() + intervalMs
      try {
        await this.next().catch(error => {
          if (!(error instanceof PruneError)) throw error
          this.#session.terminal.note(`Problem: ${error.message}`)
        })
      } catch (error) {
        const isFinal = error instanceof OtherClusterError || error instanceof NewerFormatError
        if (this.#job.isFirst || isFinal || this.#signal.aborted) throw error
        this.#session.terminal.note(`The backup has failed, and will be tried again: ${(error as Error).message}`)
        nextAtMs = now() + Math.min(intervalMs, RETRY_MS_MAX)
      }
      await pause(Math.max(0, nextAtMs - now()), this.#signal)
    }
  }

  next(): Promise<BackupManifest> {
    return this.#job.next().catch(error => {
      throw isDamage(error) ? new Failure(`${error.message}. ${FULL_REMEDY}`) : error
    })
  }

  /**
   * Whether standard error also gets the lines that each good backup would repeat. A single backup without a terminal
   * omits them, because cron mails all that it prints, and a nightly mail would hide the one that matters.
   */
  get #showsRoutine(): boolean {
    return this.#session.terminal.stdio.stderr.isTTY === true || this.#options.follow !== undefined
  }

  async #announce(manifest: BackupManifest): Promise<void> {
    const session = this.#session
    const summary = summarizeBackup(manifest)
    const contents = [counted(summary.topics, 'topic'), counted(summary.groups, 'group')].join(' and ')
    const line = `Backup ${summary.id} has ${contents} as of ${summary.time}. It added ${sizeText(summary.addedBytes)}.`
    await session.show(summary, [line])
    const saved = manifest.notes.filter(note => this.#showsRoutine || !manifest.standingNotes?.includes(note))
    const notes = [...saved, ...this.#explainUnusedRegistry(manifest), ...(await this.#mark(manifest))]
    const warnings = [...manifest.problems.map(one => `Problem: ${textOf(one)}`), ...notes.map(text => `Note: ${text}`)]
    for (const warning of warnings) if (!this.#warnings.has(warning)) session.terminal.note(warning)
    this.#warnings = new Set(warnings)
  }

  #explainUnusedRegistry({ topics }: BackupManifest): string[] {
    const { registry } = this.#options
    if (typeof registry !== 'string') return []
    const unused = '--registry is not used, because'
    if (listExcluded(this.#options).includes(SCHEMAS_TOPIC))
      return [`${unused} --exclude ${SCHEMAS_TOPIC} leaves out all schemas.`]
    // If the schemas came from the registry's REST API, the backup has a synthetic `_schemas` topic without an id.
    const isRead = topics.some(({ name, id }) => name === SCHEMAS_TOPIC && id !== null)
    return isRead ? [`${unused} the schemas are read from ${SCHEMAS_TOPIC}.`] : []
  }

  get #markName(): string | undefined {
    const { group, name = this.#store.url.split('?')[0]!.split(/[/\\]/).findLast(Boolean) ?? 'root' } = this.#options
    return group ? name : undefined
  }

  /** Commits the saved offsets to the backup's consumer group, for monitoring. Resolves with a note on failure. */
  async #mark(manifest: BackupManifest): Promise<string[]> {
    const { url } = this.#store
    const { follow = null } = this.#options
    const name = this.#markName
    if (name === undefined) return []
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

  #announcePrune(plan: PrunePlan): void {
    const { terminal } = this.#session
    const { text, notes } = summarizePrune(plan)
    if (this.#showsRoutine && plan.expired.length + plan.objects.length > 0) terminal.note(`Deleted ${text}.`)
    for (const note of notes) terminal.note(`Note: ${note}`)
  }
}
