import type { DirectoryIo } from '#storage/directory-io.js'
import type { Clock } from '../../runtime/ports.js'

/** The bytes that are woken in one round of the event loop: half of what fits into a queue that has room again. */
const GROUP_BYTES = 8 * 1024 * 1024

interface Group {
  readonly turn: PromiseWithResolvers<void>
  bytes: number
}

/**
 * The batches that wait for room in the write queues of log directories. They are woken in groups, in the order of
 * their arrival. If all were woken at once, most of them would find the queue full again, and again.
 */
export class RoomLine {
  readonly #clock: Clock
  /** Has only the directories for which batches wait. */
  readonly #groups = new Map<DirectoryIo, Group[]>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns a promise if a batch must wait, otherwise null. One that `hasWaited` goes before those that have not. */
  join(io: DirectoryIo, bytes: number, hasWaited: boolean): Promise<void> | null {
    // A batch that finds room passes those that wait. Otherwise the line would never end under steady load.
    if (!io.isFull) return null
    const known = this.#groups.get(io)
    const groups = known ?? []
    if (groups.length === 0 || (!hasWaited && groups.at(-1)!.bytes >= GROUP_BYTES)) {
      groups.push({ turn: Promise.withResolvers<void>(), bytes: 0 })
    }
    const group = groups.at(hasWaited ? 0 : -1)!
    group.bytes += bytes
    if (known === undefined) void this.#wakeInTurn(io, groups)
    return group.turn.promise
  }

  async #wakeInTurn(io: DirectoryIo, groups: Group[]): Promise<void> {
    this.#groups.set(io, groups)
    for (;;) {
      await io.whenRoom()
      groups.shift()!.turn.resolve()
      if (groups.length === 0) break
      // Let the group append its batches, so that the queue knows whether it has room for the next one.
      await new Promise<void>(resolve => this.#clock.soon(resolve))
    }
    this.#groups.delete(io)
  }
}
