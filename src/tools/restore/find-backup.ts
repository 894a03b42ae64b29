/**
 * Finds the newest backup that has the wanted topics. All of them come from one backup, so that transactions across
 * them stay whole. The search then looks further back, for backups that the user may have meant instead.
 */

import { sum } from '../../base/lists.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import { Failure, suggestion } from '../../kafka-client/failure.js'
import { StoreFailure } from '../../object-store/object-store.js'
import { abridged } from '../../runtime/text.js'
import { readEntries, SEARCHED_BACKUPS_MAX } from '../backup/chain.js'
import { findOmissions, omissionsText } from '../backup/coverage.js'
import { type BackupName, isNamedBy } from '../backup/format/keys.js'
import { type BackupManifest, listSequences } from '../backup/format/manifest.js'
import { ahead } from '../backup/format/read-batches.js'
import { findSchemasTopic } from '../backup/format/saved-schemas.js'
import { type ChosenBackup, describeBackup, isWider } from '../backup/restore/choice.js'
import { areOfDifferentClusters } from '../backup/saved-identity.js'
import type { SavedTopic } from '../transfer/saved.js'
import { isSelected, matches } from '../transfer/source/selection.js'
import type { TopicRestoreJob } from './job.js'

/** The look at earlier backups ends when their manifests have listed this many partitions in total. */
const COMPARED_PARTITIONS_MAX = 1_000_000

type Search = Pick<TopicRestoreJob, 'store' | 'selection' | 'as' | 'at' | 'backup' | 'signal' | 'onProgress'>
type Entry = Pick<ChosenBackup, 'name' | 'manifest'>

export interface FoundBackup extends ChosenBackup {
  /** Messages about other backups that have more of the topics, or earlier topics of the same names. */
  readonly warnings: readonly string[]
}

/** Selects the wanted topics. Schemas are merged instead of copied, so no wildcard selects their topic. */
export function selectTopics(manifest: BackupManifest, { selection }: Pick<Search, 'selection'>): SavedTopic[] {
  const ofSchemas = [SCHEMAS_TOPIC, findSchemasTopic(manifest)?.name]
  return manifest.topics.filter(
    ({ name }) => isSelected(selection, name) && (!ofSchemas.includes(name) || selection.topics.includes(name)),
  )
}

export class BackupFinder {
  readonly #search: Search
  /** For each wanted topic, the first backup that was read and has it. */
  readonly #firstSeen = new Map<string, string>()
  /** The topics of the first backup that was read, for suggestions. */
  #names: readonly string[] | null = null
  #damage: StoreFailure | null = null
  #count = 0

  constructor(search: Search) {
    this.#search = search
  }

  async find(): Promise<FoundBackup> {
    const { store, signal, backup, at } = this.#search
    const atMs = at?.timeMs ?? Infinity
    const isWanted = (name: BackupName) => (backup === null ? name.timeMs <= atMs : isNamedBy(name, backup))
    const later: BackupName[][] = []
    async function* listWanted() {
      for await (const names of listSequences(store, signal)) {
        if (backup === null && !names.every(isWanted)) later.push(names.filter(name => !isWanted(name)))
        if (!names.some(isWanted)) continue
        yield names.filter(isWanted)
        if (backup !== null) return
      }
    }
    const entries = this.#read(listWanted())
    for await (const entry of entries) {
      if (!this.#accepts(entry)) continue
      const found = await this.#lookBack(entry, entries)
      const { value: next } = await this.#read(later.slice(-1)).next()
      return { ...found, next: next && this.#hasAll(next.manifest) ? next.name : null, notes: [] }
    }
    // No backup before the time has the topics. So take the oldest one after it, which the caller cuts.
    for await (const entry of this.#read(later.toReversed())) {
      if (this.#accepts(entry)) return { ...entry, next: null, notes: [], warnings: [] }
    }
    throw this.#explainAbsence()
  }

  async *#read(sequences: AsyncIterable<BackupName[]> | Iterable<BackupName[]>): AsyncGenerator<Entry, undefined> {
    const { store, signal, onProgress } = this.#search
    for await (const entries of ahead(sequences, names => readEntries(store, names, signal))) {
      for (const { name, manifest } of entries) {
        signal.throwIfAborted()
        onProgress({ step: 'search', backups: ++this.#count })
        if (!(manifest instanceof StoreFailure)) yield { name, manifest }
        else if (manifest.kind === 'damaged') this.#damage ??= manifest
      }
    }
  }

  #hasAll(manifest: BackupManifest): boolean {
    const topics = selectTopics(manifest, this.#search)
    return this.#search.selection.topics.every(pattern => topics.some(({ name }) => matches(pattern, name)))
  }

  /** Whether this backup has all topics. Throws if a damaged one might have been the better choice. */
  #accepts({ manifest }: Entry): boolean {
    this.#names ??= manifest.topics.map(({ name }) => name)
    for (const { name } of selectTopics(manifest, this.#search)) {
      if (!this.#firstSeen.has(name)) this.#firstSeen.set(name, manifest.id)
    }
    if (!this.#hasAll(manifest)) return false
    if (this.#damage === null) return true
    throw new Failure(`${this.#damage.message}. To restore ${describeBackup(manifest)}, add --backup ${manifest.id}`)
  }

  async #lookBack(newest: Entry, earlier: AsyncIterable<Entry>): Promise<Entry & Pick<FoundBackup, 'warnings'>> {
    let chosen = newest
    let [count, partitions] = [0, 0]
    let hasSeenAll = newest.manifest.selection.topics.length === 0
    /** One warning for each topic, about the newest backup that differs. */
    const warnings = new Map<string, string>()
    for await (const entry of earlier) {
      const { manifest } = entry
      if (areOfDifferentClusters(manifest, newest.manifest)) break
      const older = { ...manifest, topics: selectTopics(manifest, this.#search) }
      // A backup with --topics may have only some of the topics that match a wildcard.
      if (!hasSeenAll && this.#hasAll(older) && isWider(older, chosen.manifest, this.#search.selection)) {
        chosen = entry
        warnings.clear()
      }
      hasSeenAll ||= manifest.selection.topics.length === 0
      for (const [topic, text] of compareTopics(chosen.manifest, older))
        if (!warnings.has(topic)) warnings.set(topic, text)
      partitions += sum(manifest.topics.map(topic => topic.partitions.length))
      if (++count === SEARCHED_BACKUPS_MAX || partitions > COMPARED_PARTITIONS_MAX) break
    }
    const newer = [...this.#firstSeen]
      .filter(([, id]) => id !== chosen.manifest.id)
      .map(
        ([name, id]) =>
          `backup ${id} has a newer state of ${name}, but not all topics. To get that state, restore ${name} alone`,
      )
    return { ...chosen, warnings: [...newer, ...warnings.values()] }
  }

  #explainAbsence(): Error {
    const { store, backup, selection } = this.#search
    if (this.#names === null) {
      const what = backup === null ? 'completed backup' : `backup ${backup}`
      return this.#damage ?? new Failure(`there is no ${what} in ${store.url}: see \`ottla backup list\``)
    }
    const seen = [...this.#firstSeen.keys()]
    const absent = selection.topics.find(pattern => !seen.some(name => matches(pattern, name)))
    if (absent === undefined) {
      return new Failure(`no single backup has all of ${abridged(selection.topics)}. Restore them one by one`)
    }
    const subject = backup === null ? `no backup in ${store.url} has a` : `backup ${backup} has no`
    if (this.#damage !== null) return new Failure(`${subject} topic '${absent}', but ${this.#damage.message}`)
    const hint = selection.exclude.length > 0 ? ' that is not excluded' : suggestion(absent, this.#names)
    return new Failure(`${subject} topic '${absent}'${hint}`)
  }
}

/** Yields a message for each topic of `older` that `chosen` lacks, in whole or in part. */
function* compareTopics(chosen: BackupManifest, older: BackupManifest): Generator<[topic: string, message: string]> {
  const byName = new Map(chosen.topics.map(topic => [topic.name, topic]))
  const onlyTopics = { groups: [], acls: [], quotas: [], scramUsers: [] }
  const backup = describeBackup(older)
  for (const old of older.topics) {
    const { name } = old
    const topic = byName.get(name)
    if (topic === undefined)
      yield [name, `${name} is not in this backup, but in ${backup}. To get it, restore it by its name`]
    else if (topic.id !== old.id) {
      yield [
        name,
        `${name} was deleted and created again after ${backup}. For the topic from before, add --backup ${older.id}`,
      ]
    } else {
      const omissions = findOmissions({ ...chosen, topics: [topic] }, { ...older, ...onlyTopics, topics: [old] })
      if (omissions.length > 0) yield [name, `this backup lacks what ${backup} has: ${omissionsText(omissions)}`]
    }
  }
}
