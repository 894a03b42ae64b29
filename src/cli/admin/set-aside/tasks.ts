import { realpathSync, statSync } from 'node:fs'
import type { Disk } from '#storage/disk.js'
import { runJobNow } from '#storage/file-job.js'
import { metadataTopic } from '#storage/file-names.js'
import { metaPropertiesName } from '#storage/meta-properties.js'
import {
  listEntries,
  removeEntry,
  type SetAsideEntry,
  type SetAsideKind,
  setAsideName,
} from '#storage/set-aside/entry.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { sum, unique } from '../../../base/lists.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import { loadConfig } from '../../node/load-config.js'
import { RecordPrinter } from '../records/printer.js'
import type { AdminSession } from '../session.js'
import { counted, instantText, sizeText, table } from '../table.js'
import { EntryReader, type Isolation } from './entry-reader.js'

interface Options extends Isolation {
  readonly topic?: string
  readonly partition?: readonly number[]
  readonly id?: readonly string[]
  readonly kind?: SetAsideKind
  readonly dryRun?: boolean
  readonly yes?: boolean
}

export function list(session: AdminSession, options: Options, paths: readonly string[]): Promise<void> {
  const entries = selectEntries(nodeDisk(), options, paths)
  return session.show(entries, entryLines(entries))
}

export async function exportRecords({ terminal }: AdminSession, options: Options, paths: readonly string[]) {
  const disk = nodeDisk()
  const entries = selectEntries(disk, options, paths)
  if (entries.length === 0) throw new Failure('no records are set aside there that match. See `ottla set-aside list`')
  // Export only one topic at a time, because `ottla produce` writes all lines of a file to one topic.
  const topics = unique(entries.map(({ topic }) => topic))
  if (topics.length > 1) throw usage(`choose one of these topics with --topic: ${topics.join(', ')}`)
  if (unique(entries.flatMap(({ topicId }) => topicId ?? [])).length > 1) {
    throw usage(`several topics have had the name ${topics[0]}: choose entries with --id`)
  }
  const reader = new EntryReader(disk, options)
  const printer = new RecordPrinter(terminal, { json: true })
  let count = 0
  for (const records of reader.batches(entries)) {
    for (const record of records) {
      printer.add(record, null)
      count++
      if (printer.isFull) await printer.flush()
    }
    if (terminal.isClosed) return
  }
  await printer.flush()
  // The user's next step may be to delete the entries, which makes this output the last copy.
  terminal.sync()
  terminal.note(`Exported ${counted(count, 'record')} of ${topics[0]}.`)
  for (const note of exportNotes(entries, reader)) terminal.note(note)
  const [first] = reader.damages
  if (first !== undefined) {
    throw new Failure(`skipped damaged bytes in ${counted(reader.damages.size, 'file')}, first in ${first[1]}`)
  }
  // The commit marker of such a transaction may be among the records that were lost.
  if (reader.leftOut.open > 0 && options.open === undefined) {
    throw new Failure('the export may lack committed records. Add --open to include them, or --no-open to accept that')
  }
}

function* exportNotes(entries: readonly SetAsideEntry[], { leftOut }: EntryReader): Generator<string> {
  const has = (kind: SetAsideKind): boolean => entries.some(entry => entry.kind === kind)
  if (leftOut.aborted > 0) yield `Left out ${counted(leftOut.aborted, 'record')} of aborted transactions.`
  if (leftOut.open > 0) yield `Left out ${counted(leftOut.open, 'record')} of transactions whose end is not known.`
  if (has('precaution')) yield 'Entries of the kind precaution may have records that their producers have sent again.'
  if (has('stray')) yield 'Stray logs may have records that the topic still has, or those of a deleted topic.'
  if (entries[0]!.topic === metadataTopic) yield 'The snapshots of the metadata log are not exported.'
}

export async function remove(session: AdminSession, options: Options, paths: readonly string[]): Promise<void> {
  const disk = nodeDisk()
  const entries = selectEntries(disk, options, paths)
  const lines = entryLines(entries)
  if (entries.length === 0) return session.show(entries, lines)
  const what = `${counted(entries.length, 'folder')} with ${sizeText(sum(entries.map(({ bytes }) => bytes)))}`
  if (options.dryRun) return session.show(entries, [...lines, `Dry run: would delete ${what}.`])
  if (!options.yes) {
    for (const line of [...lines, 'This may be the last copy of these records.']) session.terminal.note(line)
    await session.terminal.expectConsent(`delete ${what}`)
  }
  for (const entry of entries) runJobNow(disk, calls => removeEntry(calls, entry))
  await session.show(entries, [`Deleted ${what}.`])
}

function entryLines(entries: readonly SetAsideEntry[]): string[] {
  if (entries.length === 0) return ['Found no records that are set aside.']
  return table(entries, {
    ID: 'id',
    KIND: 'kind',
    OFFSETS: ({ startOffset, endOffset }) =>
      startOffset === endOffset ? null : `${startOffset}-${endOffset === null ? '?' : endOffset - 1}`,
    SIZE: ({ bytes }) => sizeText(bytes),
    TIME: ({ timeMs }) => instantText(timeMs),
    REASON: 'reason',
  })
}

function selectEntries(disk: Disk, { topic, partition, id, kind }: Options, paths: readonly string[]): SetAsideEntry[] {
  const directories = unique(paths.flatMap(path => logDirectoriesAt(disk, path)))
  const all = directories.flatMap(directory => runJobNow(disk, calls => listEntries(calls, directory)))
  const unknown = id?.find(wanted => !all.some(entry => entry.id === wanted))
  if (unknown !== undefined) throw new Failure(`there is no entry ${unknown} in ${directories.join(', ')}`)
  return all
    .filter(entry => (topic ?? entry.topic) === entry.topic && (kind ?? entry.kind) === entry.kind)
    .filter(entry => partition?.includes(entry.partition) !== false && id?.includes(entry.id) !== false)
}

/**
 * Returns `path` if it is a log directory, or the directories it lists if it is a properties file. Otherwise throws,
 * so that a mistyped path is not reported as having no entries.
 */
export function logDirectoriesAt(disk: Disk, path: string): string[] {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true
  return (isFile ? configuredDirectories(path) : [path]).map(directory => {
    if ([metaPropertiesName, setAsideName].some(name => disk.exists(`${directory}/${name}`)))
      return realpathSync(directory)
    throw new Failure(`${directory} is not a log directory: it has no readable ${metaPropertiesName}`)
  })
}

function configuredDirectories(file: string): string[] {
  const loaded = loadConfig(file, { override: {} })
  if (!loaded.ok) throw new Failure(loaded.lines.join('; '))
  return [...loaded.config.node.logDirs, loaded.config.node.metadataLogDir]
}
