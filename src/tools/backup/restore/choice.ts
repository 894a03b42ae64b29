/** Chooses the backup to restore: the newest one, unless that has only some of the topics. */
import { Failure } from '../../../kafka-client/failure.js'
import { type ObjectStore, StoreFailure } from '../../../object-store/object-store.js'
import { dateOf } from '../../../runtime/node/real-time.js'
import { isSelected, type TopicSelection } from '../../transfer/source/selection.js'
import { type ChainEntry, readChain, SEARCHED_BACKUPS_MAX } from '../chain.js'
import { covers, findOmissions, omissionsText, selectionText } from '../coverage.js'
import { type BackupName, isNamedBy } from '../format/keys.js'
import { type BackupManifest, readManifest } from '../format/manifest.js'
import { areOfDifferentClusters } from '../saved-identity.js'

/** An older backup with more topics is chosen automatically only if it is within this time of the newest. */
const OLDER_MS_MAX = 26 * 3_600_000
/** How many earlier backups are searched for data that the chosen one lacks. */
const COMPARED_BACKUPS_MAX = 20

export interface BackupChoices {
  /** The backup's full id or sequence number. Defaults to the newest backup. */
  readonly backup?: string | undefined
  /** The point in time to restore, in ms since 1970. */
  readonly atMs?: number | undefined
  /** The topics to restore, with `*` as a wildcard. The default is all. */
  readonly topics?: readonly string[] | undefined
  readonly exclude?: readonly string[] | undefined
}

interface Found {
  readonly name: BackupName
  readonly manifest: BackupManifest
}

export interface ChosenBackup extends Found {
  /** The first backup after `atMs`. */
  readonly next: BackupName | null
  /** Messages about data that the chosen backup lacks, and about newer backups. */
  readonly notes: readonly string[]
}

export async function chooseBackup(
  store: ObjectStore,
  {
    backup,
    atMs = Infinity,
    topics = [],
    exclude = [],
    allowsAnyAge = false,
  }: BackupChoices & { readonly allowsAnyAge?: boolean },
  signal?: AbortSignal,
): Promise<ChosenBackup> {
  let next: BackupName | null = null
  const isWanted = (name: BackupName): boolean => {
    const isMatch = backup === undefined ? name.timeMs <= atMs : isNamedBy(name, backup)
    if (!isMatch) next = name
    return isMatch
  }
  const entries = readChain(store, signal, { isWanted })
  const first: ChainEntry | undefined = (await entries.next()).value
  if (first === undefined) {
    if (next === null) throw new Failure(`there is no completed backup in ${store.url}`)
    if (backup !== undefined)
      throw new Failure(`there is no backup ${backup} in ${store.url}: see \`ottla backup list\``)
    const manifest = await readManifest(store, next, signal)
    return { name: next, manifest, next: null, notes: selectionNotes(manifest) }
  }
  const { name, manifest } = first
  if (manifest instanceof StoreFailure) throw manifest
  if (backup !== undefined) return { name, manifest, next: null, notes: selectionNotes(manifest) }
  return { next, ...(await lookBack({ name, manifest }, entries, { topics, exclude }, allowsAnyAge)) }
}

/** Chooses an earlier backup instead of the newest if it covers more of the wanted topics. */
async function lookBack(
  newest: Found,
  earlier: AsyncIterable<ChainEntry>,
  wanted: TopicSelection,
  allowsAnyAge: boolean,
) {
  let chosen = newest
  let elsewhere: string | null = null
  let count = 0
  // Once we have seen a backup of all topics, do not choose an older one. If the older backup has additional topics,
  // they were deleted from the cluster in between.
  let hasSeenAll = false
  for await (const { name, manifest } of searchDepth(newest.manifest, wanted) === 0 ? [] : earlier) {
    if (++count > Math.min(searchDepth(chosen.manifest, wanted), hasSeenAll ? COMPARED_BACKUPS_MAX : Infinity)) break
    if (manifest instanceof StoreFailure) continue
    if (areOfDifferentClusters(manifest, newest.manifest)) break
    const older = { ...manifest, topics: manifest.topics.filter(topic => isSelected(wanted, topic.name)) }
    const isBetter = !hasSeenAll && isWider(older, chosen.manifest, wanted)
    hasSeenAll ||= manifest.selection.topics.length === 0
    if (isBetter) {
      chosen = { name, manifest }
      elsewhere = null
      continue
    }
    const omissions = findOmissions(chosen.manifest, older)
    if (omissions.length > 0)
      elsewhere ??= `this backup lacks what ${describeBackup(manifest)} has: ${omissionsText(omissions)}`
  }
  const notes = [...selectionNotes(chosen.manifest), ...(elsewhere === null ? [] : [elsewhere])]
  if (chosen === newest) return { ...chosen, notes }
  const partial = `${describeBackup(newest.manifest)} is newer, but was made with ${selectionText(newest.manifest.selection)}`
  if (newest.name.timeMs - chosen.name.timeMs > OLDER_MS_MAX && !allowsAnyAge) {
    throw new Failure(`${describeBackup(chosen.manifest)} has more topics; ${partial}. Choose one with --backup`)
  }
  return { ...chosen, notes: [...notes, `${partial}. For that one, add --backup ${newest.name.id}`] }
}

/** Decides how many earlier backups to search for data that this backup lacks. */
function searchDepth({ selection, isSelectionUnknown, problems }: BackupManifest, wanted: TopicSelection): number {
  if (isSelectionUnknown) return 1
  const isCovered = covers(selection, { ...wanted, without: [] })
  if (!isCovered && selection.topics.length > 0) return SEARCHED_BACKUPS_MAX
  return isCovered && problems.length === 0 ? 0 : COMPARED_BACKUPS_MAX
}

/** Whether `older` covers all the wanted topics in `newer`, plus a topic that `newer` did not select. */
export function isWider(older: BackupManifest, newer: BackupManifest, wanted: TopicSelection): boolean {
  const isNamed = (by: BackupManifest, name: string) => isSelected({ topics: by.selection.topics, exclude: [] }, name)
  return (
    older.topics.some(({ name }) => !isNamed(newer, name)) &&
    newer.topics.every(({ name }) => !isSelected(wanted, name) || isNamed(older, name))
  )
}

function selectionNotes(manifest: BackupManifest): string[] {
  const flags = selectionText(manifest.selection)
  return flags === '' ? [] : [`this backup was made with ${flags}, so it has only a part of the cluster`]
}

export function describeBackup({ id, timeMs }: BackupManifest): string {
  return `backup ${id} from ${dateOf(timeMs).toISOString()}`
}
