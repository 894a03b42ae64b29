import type { File } from '../disk.js'
import { baseOffsetAt } from './any-batch.js'

/** A write to a segment, and the descriptor that took it. */
export interface UnsyncedWrite {
  readonly position: number
  readonly offset: number
  readonly file: File
  /** The value of `file.closings` before the write. */
  readonly closings: number | undefined
}

/**
 * Knows where the unsynced batches of a segment begin, and which descriptor they were written through.
 *
 * Linux reports a failed write-back reliably only to the descriptors that were open at that time. Without one, it may
 * drop the inode together with the error, and a sync through a new descriptor then succeeds. A node closes descriptors
 * whenever it is short of them. So a sync counts only if the descriptor of the oldest write has stayed open. Otherwise
 * the segment must check those batches and write them again.
 */
export class UnsyncedWrites {
  /** The first write that no successful sync has covered. */
  #oldest: UnsyncedWrite | null = null
  /** The first write since the latest sync began. */
  #next: UnsyncedWrite | null = null
  #syncs = 0

  get oldest(): UnsyncedWrite | null {
    return this.#oldest
  }

  /** Call this before the batch at `at` in `buffer` is appended to `file` at `position`. */
  note(file: File, position: number, buffer: Buffer, at: number): void {
    if (this.#next !== null) return
    this.#next = { position, offset: baseOffsetAt(buffer, at), file, closings: file.closings }
    this.#oldest ??= this.#next
  }

  /** Call this when a sync begins, and call the result when it has succeeded. */
  beginSync(): () => void {
    const number = ++this.#syncs
    this.#next = null
    return () => {
      if (number === this.#syncs) this.#oldest = this.#next
    }
  }

  truncate(position: number): void {
    if ((this.#oldest?.position ?? -1) >= position) this.#oldest = null
    if ((this.#next?.position ?? -1) >= position) this.#next = null
  }
}
