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
/** The second writer helps when this many appends wait for the first, which may be blocked by a single file. */
const BACKLOG_APPENDS_MIN = 128

/**
 * Hands the small appends of many folders to a thread in one step, because a hand-over costs several times as much as
 * such an append. Each writer has one group under way at a time, and the appends that arrive meanwhile form the next.
 */
export class AppendGroups {
  readonly #share: ThreadShare
  readonly #first: GroupWriter
  readonly #second: GroupWriter
  readonly #waiting: Waiting[] = []
  readonly #draining = new Set<GroupWriter>()

  constructor(share: ThreadShare, first: GroupWriter, second: GroupWriter) {
    this.#share = share
    this.#first = first
    this.#second = second
  }

  /** Runs an append. `backlog` is the number of folders that have queued operations. */
  run(append: ReadyAppend, backlog: number): Promise<unknown> {
    if (backlog < GROUP_APPENDS_MIN || !append.fitsGroup() || !this.#first.offer()) return this.#runAlone(append)
    return new Promise(resolve => {
      this.#waiting.push({ append, resolve })
      const isBacklog = this.#waiting.length >= BACKLOG_APPENDS_MIN
      if (!this.#draining.has(this.#first)) void this.#drain(this.#first)
      else if (isBacklog && !this.#draining.has(this.#second) && this.#second.offer()) void this.#drain(this.#second)
    })
  }

  #runAlone(append: ReadyAppend): Promise<unknown> {
    return this.#share.run(() => append.start(null), true)
  }

  async #drain(writer: GroupWriter): Promise<void> {
    this.#draining.add(writer)
    // Yield once, so that the other folders of the same request can join the group.
    await Promise.resolve()
    while (this.#waiting.length >= (writer === this.#first ? 1 : BACKLOG_APPENDS_MIN)) {
      await this.#share.run(() => this.#writeGroup(writer), true)
    }
    this.#draining.delete(writer)
  }

  #writeGroup(writer: GroupWriter): Promise<void> {
    for (const { append, resolve } of this.#waiting.splice(0, GROUP_APPENDS_MAX)) {
      resolve(append.fitsGroup() ? append.start(writer) : this.#runAlone(append))
    }
    return writer.flush()
  }
}
