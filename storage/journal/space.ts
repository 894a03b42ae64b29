import { PART_BYTES_MAX } from './frame.js'
import type { JournalFile } from './journal-file.js'

const PART_BYTES_MIN = 64 * 1024
/** Little free space makes the parts smaller, so that all 16 of them take at most a sixteenth of it. */
const PARTS_PER_ROOM = 256
/** The free space is measured before the file grows, and whenever the logs have grown by this much or by a part. */
const UNMEASURED_BYTES_MAX = 4 * 1024 * 1024

/** Knows how much of the disk the journal may borrow. */
export class JournalSpace {
  /** The size of a part. Only `fit` changes it. */
  partBytes = 0
  readonly #file: JournalFile
  readonly #partBytesMax: number
  readonly #onMeasured: () => void
  /** The space that would be free without the journal, as last measured. */
  #roomBytes: number
  #unmeasuredBytes = 0
  #measuring: Promise<void> | null = null

  constructor(file: JournalFile, partBytesMax = PART_BYTES_MAX, onMeasured: () => void) {
    this.#file = file
    this.#partBytesMax = partBytesMax
    this.#onMeasured = onMeasured
    this.#roomBytes = file.measureRoomNow()
  }

  get isShort(): boolean {
    return this.#roomBytes < this.partBytes * PARTS_PER_ROOM
  }

  /** Chooses and returns the size of the parts of the next file. */
  fit(): number {
    const fitting = 2 ** Math.floor(Math.log2(this.#roomBytes / PARTS_PER_ROOM))
    return (this.partBytes = Math.min(Math.max(fitting, PART_BYTES_MIN), this.#partBytesMax))
  }

  /** Call this for each append to any log of the directory. */
  noteAppended(bytes: number): void {
    this.#unmeasuredBytes += bytes
    if (this.#unmeasuredBytes >= Math.min(UNMEASURED_BYTES_MAX, this.partBytes)) this.watch()
  }

  /** Call this often, because other programs may fill the disk too. */
  watch(): void {
    this.#unmeasuredBytes = 0
    // Without a file, the journal has no space to give back, and it measures again before it takes any.
    if (this.#file.size >= 0 || this.partBytes < this.#partBytesMax || this.isShort) void this.measure()
  }

  measure(): Promise<void> {
    return (this.#measuring ??= this.#file.measureRoom().then(roomBytes => {
      this.#measuring = null
      this.#roomBytes = roomBytes
      this.#onMeasured()
    }))
  }
}
