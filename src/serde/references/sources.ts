/** Reads schema files, with limits on their number and size. */

import type { Dir } from 'node:fs'
import { opendir, readFile, realpath, stat } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { decodeText } from '../../config/text-file.js'
import { abridged } from '../../runtime/text.js'
import { FormatError } from '../formats/format.js'
import { type Json, parseJson } from '../formats/json-text.js'

const FILE_BYTES_MAX = 8 * 1024 * 1024
const TOTAL_BYTES_MAX = 64 * 1024 * 1024
const FILES_MAX = 2000
/** The most directory entries that one search visits. */
const ENTRIES_MAX = 20_000

export interface SchemaSource {
  readonly path: string
  readonly text: string
}

/** A file, and the name under which another file uses it. */
export interface Use {
  readonly name: string
  readonly source: SchemaSource
}

export type JsonFile = { readonly source: SchemaSource; readonly json: Json }
export type FindUses = (file: SchemaSource) => Promise<Use[]>

export class SourceFiles {
  /** The files read so far, by real path, so that different paths to a file give the same object. */
  readonly #sources = new Map<string, SchemaSource>()
  /** What the searches have skipped, each with its reason. */
  readonly #skipped = new Set<string>()
  #bytes = 0

  /** Reads a file, or returns undefined if it does not exist. */
  async read(path: string): Promise<SchemaSource | undefined> {
    try {
      const status = await stat(path)
      // Resolve the real path only for regular files. A pipe, as in `<(curl …)`, has none.
      const key = status.isFile() ? await realpath(path) : path
      if (!this.#sources.has(key)) {
        if (!status.isFile() && !status.isFIFO()) throw new FormatError('it is not a file')
        if (status.size > FILE_BYTES_MAX) throw new FormatError(`it has more than ${FILE_BYTES_MAX} bytes`)
        this.#bytes += status.size
        if (this.#sources.size >= FILES_MAX || this.#bytes > TOTAL_BYTES_MAX) {
          throw new FormatError(`a schema may need at most ${FILES_MAX} files and ${TOTAL_BYTES_MAX} bytes`)
        }
        this.#sources.set(key, { path, text: schemaText(await readFile(path)) })
      }
      return this.#sources.get(key)
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
      throw new FormatError(describeFailure(path, error))
    }
  }

  /** The first of these files that exists. */
  async first(paths: readonly string[]): Promise<SchemaSource | undefined> {
    for (const path of paths) {
      const source = await this.read(path)
      if (source !== undefined) return source
    }
    return undefined
  }

  /**
   * Yields the JSON files with this extension under `root`, one list per directory depth. Files and subfolders that
   * cannot be read or parsed are skipped, because they may be unrelated to the schema. `describeSkipped` names them.
   */
  async *below(root: string, extension: string): AsyncIterable<JsonFile[]> {
    let entries = 0
    for (let folders = [root]; folders.length > 0 && entries <= ENTRIES_MAX;) {
      const paths: string[] = []
      const next: string[] = []
      for (const folder of folders) {
        for await (const entry of await this.#open(folder, folder === root)) {
          if (++entries > ENTRIES_MAX) break
          if (entry.name.startsWith('.') || entry.name === 'node_modules') continue
          if (entry.isDirectory()) next.push(join(folder, entry.name))
          else if (!entry.isFIFO() && entry.name.toLowerCase().endsWith(extension)) paths.push(join(folder, entry.name))
        }
      }
      if (entries > ENTRIES_MAX) this.#skipped.add(`${root}: all but its first ${ENTRIES_MAX} files and folders`)
      folders = next
      const level = []
      for (const path of paths.sort()) {
        try {
          const source = await this.read(path)
          if (source !== undefined) level.push({ source, json: jsonIn(source) })
        } catch (error) {
          if (!(error instanceof FormatError)) throw error
          this.#skipped.add(error.message)
        }
      }
      yield level
    }
  }

  async #open(folder: string, isRequired: boolean): Promise<Dir | []> {
    try {
      return await opendir(folder)
    } catch (error) {
      // Skipping an import path could select another file that defines the same type differently.
      if (isRequired) throw new FormatError(describeFailure(folder, error))
      this.#skipped.add(describeFailure(folder, error))
      return []
    }
  }

  /** The text to append to the error of a search that found nothing. It is empty if nothing was skipped. */
  describeSkipped(): string {
    return this.#skipped.size === 0 ? '' : `. The search skipped ${abridged([...this.#skipped], 3)}`
  }
}

function describeFailure(path: string, error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  return `${path}: ${code === 'EACCES' ? 'the permission to read it is missing' : message}`
}

function schemaText(bytes: Buffer): string {
  if (bytes.toString('latin1', 0, 4) === 'Obj\x01') throw new FormatError('it is an Avro data file, not a schema')
  const text = decodeText(bytes).replace(/\r\n?/g, '\n')
  if (text.trim() === '') throw new FormatError('it is empty')
  return text
}

export async function checkFolder(path: string): Promise<void> {
  const status = await stat(path).catch(() => undefined)
  if (!status?.isDirectory()) throw new FormatError(`${path}: the import path is not a folder`)
}

export function jsonIn(file: SchemaSource): Json {
  return inFile(file, () => parseJson(file.text, { comments: true }))
}

/** Runs `work`, and prefixes the message of any FormatError with the file's path. */
export function inFile<T>({ path }: SchemaSource, work: () => T): T {
  try {
    return work()
  } catch (cause) {
    if (!(cause instanceof FormatError)) throw cause
    const syntax = /^Could not parse Protobuf - Syntax error in (:.*)/s.exec(cause.message)
    throw new FormatError(syntax ? path + syntax[1] : `${path}: ${cause.message}`, { cause })
  }
}

/** Strips a package's path from a folder: `src/com/acme` and `com.acme` give `['src']`. A mismatch gives `[]`. */
export function packageRoot(folder: string, name: string): string[] {
  let root = folder
  for (const part of name.split('.').reverse()) {
    if (basename(resolve(root)) !== part) return []
    root = join(root, '..')
  }
  return [root]
}

/** Returns the parent of each folder called `name` in the path of `folder`, nearest first. */
export function rootsAbove(folder: string, name: string): string[] {
  const roots: string[] = []
  for (let inner = folder; basename(resolve(inner)) !== ''; inner = join(inner, '..')) {
    if (basename(resolve(inner)) === name) roots.push(join(inner, '..'))
  }
  return roots
}
