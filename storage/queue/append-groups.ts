import type { GroupWriter } from '../disk.js'
import type { ThreadShare } from './thread-share.js'

/** A queued append that is the next operation of its folder. */
export interface ReadyAppend {
  /** Whether the append still suits a group. It may have grown while it waited. */
  fitsGroup(): boolean
  /** Writes the append with `writer`, or on a thread of its own if that is null. */
  start(writer: GroupWriter | null): Promise<unknown>
}

interface Waiting {
  readonly append: ReadyAppend
  readonly resolve: (written: Promise<unknown>) => void
}

/** Fewer appends than this are written one by one. The upper limit keeps the completion of a group short. */
const GROUP_APPENDS_MIN = 4
const GROUP_APPENDS_MAX = 1024

/**
 * Hands the small appends of many folders to a thread in one step, because a hand-over costs several times as much as
 * such an append. One group is under way at a time, and the appends that arrive meanwhile form the next one.
 */
export class AppendGroups {
  readonly #share: ThreadShare
  readonly #writer: GroupWriter
  readonly #waiting: Waiting[] = []
  #isDraining = false

  constructor(share: ThreadShare, writer: GroupWriter) {
    this.#share = share
    this.#writer = writer
  }

  /** Runs an append. `backlog` is the number of folders that have queued operations. */
  run(append: ReadyAppend, backlog: number): Promise<unknown> {
    if (backlog < GROUP_APPENDS_MIN || !append.fitsGroup() || !this.#writer.offer()) return this.#runAlone(append)
    return new Promise(resolve => {
      this.#waiting.push({ append, resolve })
      if (!this.#isDraining) void this.#drain()
    })
  }

  #runAlone(append: ReadyAppend): Promise<unknown> {
    return this.#share.run(() => append.start(null), true)
  }

  async #drain(): Promise<void> {
    this.#isDraining = true
    // Yield once, so that the other folders of the same request can join the group.
    await Promise.resolve()
    while (this.#waiting.length > 0) await this.#share.run(() => this.#writeGroup(), true)
    this.#isDraining = false
  }

  #writeGroup(): Promise<void> {
    for (const { append, resolve } of this.#waiting.splice(0, GROUP_APPENDS_MAX)) {
      resolve(append.fitsGroup() ? append.start(this.#writer) : this.#runAlone(append))
    }
    return this.#writer.flush()
  }
}
