/** `ottla backup list`, `verify` and `prune`. Only `verify --against` uses a cluster. */

import { Failure, missing, usage } from '../../../kafka-client/failure.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { wallTime } from '../../../runtime/node/real-time.js'
import { FULL_REMEDY, isDamage, nullIfDamaged } from '../../../tools/backup/format/document.js'
import { type BackupName, isNamedBy } from '../../../tools/backup/format/keys.js'
import { type BackupManifest, listBackups, readManifest } from '../../../tools/backup/format/manifest.js'
import { ahead } from '../../../tools/backup/format/read-batches.js'
import { expectMeant, type Keep } from '../../../tools/backup/keep.js'
import { listProblems } from '../../../tools/backup/problems.js'
import { allBackups, prune as carryOut, isEmptyPlan, planPrune } from '../../../tools/backup/prune.js'
import { chooseBackup } from '../../../tools/backup/restore/choice.js'
import { type ObjectFault, Verifier } from '../../../tools/backup/verify.js'
import { textOf } from '../../../tools/transfer/report.js'
import type { AdminSession } from '../session.js'
import { counted, sizeText, table } from '../table.js'
import { summarizeBackup, summarizePrune, withDestination } from './destination.js'

const LISTED_MAX = 20
const DAMAGED_STATUS = 4

export function list(session: AdminSession, options: { readonly all?: boolean }, destination: string): Promise<void> {
  return withDestination(destination, async (store, signal) => {
    const names: BackupName[] = []
    let hasMore = false
    for await (const name of listBackups(store, signal)) {
      hasMore = !options.all && names.length === LISTED_MAX
      if (hasMore) break
      names.push(name)
    }
    const rows: ReturnType<typeof summarizeBackup>[] = []
    const unreadable: string[] = []
    const summarize = (manifest: BackupManifest) => summarizeBackup({ ...manifest, problems: listProblems(manifest) })
    const read = (name: BackupName) =>
      readManifest(store, name, signal).then(summarize, error => {
        if (!isDamage(error)) throw error
        // Report only damaged manifests. A missing manifest means that the backup has just been pruned.
        if (error.kind === 'damaged') unreadable.push(error.message)
        return null
      })
    for await (const row of ahead(names, read)) if (row !== null) rows.push(row)
    const lines = table(rows, {
      BACKUP: 'id',
      TIME: 'time',
      CLUSTER: 'clusterId',
      TOPICS: 'topics',
      OFFSETS: 'offsets',
      GROUPS: 'groups',
      ADDED: ({ addedBytes }) => sizeText(addedBytes),
      PROBLEMS: ({ problemDetails }) => problemDetails.length,
      ...(rows.some(({ selection }) => selection !== '') && { ONLY: 'selection' }),
    })
    await session.show(rows, names.length > 0 ? lines : [`There is no backup in ${store.url}.`])
    if (hasMore) session.terminal.note('There are older backups. To see them, add --all.')
    if (unreadable.length > 0) throw new Failure(unreadable.join('; '), DAMAGED_STATUS)
  })
}

export function verify(
  session: AdminSession,
  options: {
    readonly all?: boolean
    readonly backup?: string
    readonly against?: string | true
    readonly strict?: boolean
    readonly allowGaps?: readonly string[]
  },
  destination: string,
): Promise<void> {
  return withDestination(destination, async (store, signal) => {
    const all = await existingBackups(store, signal)
    const ids = all.map(({ id }) => id)
    const { backup } = options
    const names = options.all
      ? all
      : backup === undefined
        ? await currentBackups(store, all[0]!, signal)
        : all.filter(name => isNamedBy(name, backup))
    if (names.length === 0) throw missing('backup', options.backup!, ids)
    const verifier = new Verifier(store, signal, () => session.terminal.progress(`Read ${sizeText(verifier.bytes)}`))
    for (const name of names) await verifier.verify(name)
    const { faults, objects, bytes, problems } = verifier
    const subject = names.length === 1 ? `Backup ${names[0]!.id} is` : `All ${names.length} backups are`
    const data = { backups: names.map(({ id }) => id), objects, bytes, faults, problemDetails: problems }
    const lines = [`${subject} intact: ${counted(objects, 'data object')}, ${sizeText(bytes)}.`]
    if (options.against && faults.length === 0) {
      const own = problems.filter(({ backup }) => backup === names[0]!.id)
      const manifest = { ...(await readManifest(store, names[0]!, signal)), problems: own }
      return (await import('./against.js')).verifyAgainst(session, { store, manifest, data, lines }, options, signal)
    }
    for (const problem of problems) lines.push(`Problem in backup ${problem.backup}: ${textOf(problem)}`)
    await session.show(data, faults.length === 0 ? lines : faults.map(lineOf))
    if (faults.length === 0) return
    const remedy = 'To make a backup that needs none of them, add --full to `ottla backup`'
    throw new Failure(`found ${counted(faults.length, 'missing or damaged object')}. ${remedy}`, DAMAGED_STATUS)
  })
}

/** Returns the backup that a restore would choose, and also the newest backup if they differ. */
async function currentBackups(store: ObjectStore, newest: BackupName, signal: AbortSignal): Promise<BackupName[]> {
  const chosen = await chooseBackup(store, { allowsAnyAge: true }, signal).catch(nullIfDamaged)
  return chosen === null || chosen.name.id === newest.id ? [newest] : [chosen.name, newest]
}

function lineOf({ kind, key, backup, topics }: ObjectFault): string {
  return `${kind}: ${key} (needed by backup ${backup}${topics.length > 0 ? ` for ${topics.join(', ')}` : ''})`
}

export function prune(
  session: AdminSession,
  { keep, dropLastCopies }: { readonly keep?: Keep; readonly dropLastCopies?: boolean },
  destination: string,
): Promise<void> {
  if (keep === undefined) throw usage('add --keep DURATION, such as --keep 30d')
  return withDestination(destination, async (store, signal) => {
    session.terminal.progress('Reading the manifests')
    const plan = await planPrune(store, keep.ms, wallTime(), signal, { dropsLastCopies: dropLastCopies }).catch(
      error => {
        throw isDamage(error) ? new Failure(`${error.message}. Nothing was deleted. ${FULL_REMEDY}`) : error
      },
    )
    expectMeant(keep, plan.expired)
    const { data, text, notes } = summarizePrune(plan)
    for (const note of notes) session.terminal.note(note)
    if (isEmptyPlan(plan)) {
      return session.show(data, [`There is nothing to delete in ${store.url}.`])
    }
    const lines = [`${counted(plan.kept, 'backup')} will remain.`]
    if (!(await session.confirmAt(store.url, `delete ${text}`, data, lines))) return
    await carryOut(store, plan, signal)
    await session.show(data, [`Deleted ${text}.`])
  })
}

async function existingBackups(store: ObjectStore, signal: AbortSignal): Promise<BackupName[]> {
  const all = await allBackups(store, signal)
  if (all.length === 0) throw new Failure(`there is no backup in ${store.url}`)
  return all
}
