import type { Disk, File } from '../disk.js'
import { entriesOf, type Frame, PART_BYTES_MAX, type ReadBytes } from './frame.js'

/** A run ends with the entry that makes it this long. */
const RUN_BYTES = 1024 * 1024

/** Consecutive entries of one segment. They hold whole batches. */
export interface Run {
  readonly position: number
  end: number
  /** Each entry's place in the journal as `at * PART_BYTES_MAX + length`. A journal can have a million entries. */
  readonly entries: number[]
}

/** Yields the ranges of the journal that have a run, without its first `skipped` bytes. */
export function* rangesOf({ entries }: Run, skipped: number): Generator<[position: number, end: number]> {
  for (const entry of entries) {
    const [position, length] = [Math.floor(entry / PART_BYTES_MAX), entry % PART_BYTES_MAX]
    if (length > skipped) yield [position + skipped, position + length]
    skipped = Math.max(0, skipped - length)
  }
}

/** Reads the journal of an earlier process piece by piece, so that a replay needs little memory. */
export class JournalReader {
  readonly #file: File
  readonly #buffers = { own: Buffer.alloc(0), other: Buffer.alloc(0) }

  constructor(disk: Disk, path: string) {
    this.#file = disk.open(path, { readOnly: true })
  }

  readonly read: ReadBytes = (position, length) => {
    const buffer = this.#take('own', length)
    return buffer.subarray(0, this.#file.readInto(buffer, 0, length, position))
  }

  /** Returns the entries that no release has voided, by the keys of their segments. */
  collectRuns(frames: readonly Frame[]): Map<string, Run[]> {
    const segments = new Map<string, Run[]>()
    for (const frame of frames) {
      for (const { key, position, at, length } of entriesOf(this.read, frame)) {
        if (length === 0) {
          segments.delete(key)
          continue
        }
        const runs = segments.get(key) ?? []
        segments.set(key, runs)
        let run = runs.at(-1)
        if (run?.end !== position || position - run.position >= RUN_BYTES)
          runs.push((run = { position, end: position, entries: [] }))
        run.entries.push(at * PART_BYTES_MAX + length)
        run.end += length
      }
    }
    return segments
  }

  /** Returns the bytes of a run. The next read of the journal overwrites them. */
  readRun(run: Run): Buffer {
    const buffer = this.#take('own', run.end - run.position)
    let bytes = 0
    for (const [from, to] of rangesOf(run, 0)) bytes += this.#file.readInto(buffer, bytes, to - from, from)
    return buffer.subarray(0, bytes)
  }

  /** Returns what a segment has in the place of a run. The next call overwrites the result. */
  readBeside(segment: File, { position, end }: Run): Buffer {
    const buffer = this.#take('other', end - position)
    return buffer.subarray(0, segment.readInto(buffer, 0, end - position, position))
  }

  close(): void {
    this.#file.close()
  }

  #take(name: 'own' | 'other', bytes: number): Buffer {
    if (this.#buffers[name].length < bytes) this.#buffers[name] = Buffer.allocUnsafeSlow(2 * bytes)
    return this.#buffers[name]
  }
}
