import type { DirectoryIo } from '../directory-io.js'
import { done, type FileCalls, type FileSteps } from '../file-job.js'
import {
  listEntries,
  namesIn,
  partSuffix,
  removeEntry,
  type SetAsideEntry,
  type SetAsideManifest,
  setAsideName,
} from './entry.js'
import { hasRoom, type KeptFile, writeEntry } from './write-entry.js'

/** Manages a directory's set-aside records: records that were removed from a log but are kept for export. */
export class SetAsideStore {
  /** Called with each new entry once it is synced. Called with null when a log is marked as stray. */
  onAdded: ((entry: SetAsideEntry | null) => void) | null = null
  /** Called instead of `onAdded` for a precaution that the disk has no room for. */
  onSkipped: ((manifest: SetAsideManifest) => void) | null = null
  readonly #io: DirectoryIo
  readonly #directory: string
  /** The known entries, keyed by their path. */
  readonly #entries = new Map<string, SetAsideEntry>()
  readonly #writing = new Set<string>()

  constructor(io: DirectoryIo, directory: string) {
    this.#io = io
    this.#directory = directory
  }

  /** The entries that the last `refresh` found or that were added since. */
  get entries(): SetAsideEntry[] {
    return [...this.#entries.values()]
  }

  /** Sets a log's files aside. Later changes to the log run only after the new entry is successfully synced. */
  add(path: string, manifest: SetAsideManifest, files: readonly KeptFile[]): void {
    this.#io.runInOrder(path, (calls, folder) => this.#add(calls, folder, manifest, files))
  }

  *#add(calls: FileCalls, folder: string, manifest: SetAsideManifest, files: readonly KeptFile[]): FileSteps<void> {
    const wanted = { directory: this.#directory, folder, manifest, files }
    // A precaution is not worth a full disk, from which it would be the first entry to be deleted anyway.
    if (manifest.kind === 'precaution' && !(yield* hasRoom(calls, wanted))) return this.onSkipped?.(manifest)
    const entry = yield* writeEntry(calls, wanted, this.#writing)
    this.#entries.set(entry.path, entry)
    this.onAdded?.(entry)
  }

  /** Looks for entries that other processes have added or removed. */
  async refresh(): Promise<void> {
    // Wait for the write queue first. A log just marked as stray is listed only once its folder is renamed.
    await this.#io.whenWritten(this.#directory)
    await this.#io.runInBackground(calls => this.#refresh(calls))
  }

  *#refresh(calls: FileCalls): FileSteps<void> {
    const known = new Map(this.#entries)
    const found = yield* listEntries(calls, this.#directory, known)
    for (const path of known.keys()) this.#entries.delete(path)
    for (const entry of found) this.#entries.set(entry.path, entry)
  }

  /** Removes incomplete entries. If some cannot be removed, it removes the others, and rejects with the first error. */
  removeIncomplete(): Promise<void> {
    return this.#io.runInBackground(calls => this.#removeIncomplete(calls))
  }

  *#removeIncomplete(calls: FileCalls): FileSteps<void> {
    const errors: unknown[] = []
    const root = `${this.#directory}/${setAsideName}`
    for (const name of yield* namesIn(calls, root)) {
      const isLeftOver = name.endsWith(partSuffix) && !this.#writing.has(name.slice(0, -partSuffix.length))
      try {
        if (isLeftOver) yield* done(calls.removeDirectory(`${root}/${name}`))
      } catch (error) {
        errors.push(error)
      }
    }
    if (errors.length > 0) throw errors[0]
  }

  async remove(entry: SetAsideEntry): Promise<void> {
    await this.#io.runInBackground(calls => removeEntry(calls, entry))
    this.#entries.delete(entry.path)
  }
}
