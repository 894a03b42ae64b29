import { constants } from 'node:fs'
import { type DiskThreads, isMissing } from '../disk.js'
import { offLoop } from './node-calls.js'
import { flagsOf, openOffLoop } from './node-descriptors.js'
import { type FileTable, NodeFile } from './node-file.js'
import { secondsOf, spaceOf } from './node-files.js'
import { NodeGroupWriter } from './node-group-writer.js'

/** Creates the asynchronous disk operations that a write queue uses. Opened files are tracked in `table`. */
export function nodeThreads(table: FileTable): DiskThreads {
  return {
    open: (path, options = {}) => NodeFile.openAsync(table, path, flagsOf(options)),
    append: (file, chunks) => (file as NodeFile).appendAsync(chunks),
    truncate: (file, size) => (file as NodeFile).truncateAsync(size),
    close: file => (file as NodeFile).closeAsync(),
    rename: (from, to) => offLoop('rename', from, to),
    link: (from, to) => offLoop('link', from, to),
    list: path => offLoop('readdir', path),
    makeDirectory: path => offLoop('mkdir', path, 0o755),
    stat,
    setModifiedTime: (path, timeMs) => offLoop('utimes', path, secondsOf(timeMs), secondsOf(timeMs)),
    space: async path => spaceOf(await offLoop('statfs', path)),
    probe,
    // The threads of Deno do not share descriptors.
    groupWriter: () => (process.versions.deno === undefined ? new NodeGroupWriter() : null),
  }
}

async function stat(path: string): ReturnType<DiskThreads['stat']> {
  try {
    const { size, mtimeMs } = await offLoop('stat', path)
    return { size, modifiedMs: Math.floor(mtimeMs) }
  } catch (error) {
    if (isMissing(error)) return null
    throw error
  }
}

/** The alignment that O_DIRECT requires for a read's file position, length and buffer. */
const BLOCK_BYTES = 4096
/** The buffer into which all probes read. Its content is never used. */
let block: Uint8Array | undefined

async function probe(path: string): Promise<void> {
  try {
    if (!(await readDirectly(path))) await readStart(path, constants.O_RDONLY, new Uint8Array(1))
  } catch (error) {
    if (!isMissing(error)) throw error
  }
}

/** Reads the start of a file with O_DIRECT, bypassing the page cache. Returns false if that is not supported. */
async function readDirectly(path: string): Promise<boolean> {
  if (constants.O_DIRECT === undefined) return false
  block ??= alignedBlock()
  try {
    await readStart(path, constants.O_RDONLY | constants.O_DIRECT, block)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EINVAL') return false
    throw error
  }
}

/** Allocates a page-aligned buffer for O_DIRECT. Only growable buffers are guaranteed to be page-aligned. */
function alignedBlock(): Uint8Array {
  const pages: SharedArrayBuffer = Reflect.construct(SharedArrayBuffer, [BLOCK_BYTES, { maxByteLength: BLOCK_BYTES }])
  return new Uint8Array(pages, 0, BLOCK_BYTES)
}

async function readStart(path: string, flags: number, target: Uint8Array): Promise<void> {
  const descriptor = await openOffLoop(path, flags)
  try {
    await offLoop('read', descriptor, target, 0, target.length, 0)
  } finally {
    await offLoop('close', descriptor)
  }
}
