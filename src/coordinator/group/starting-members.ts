import type { RequestContext } from '../../request/request-context.js'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'
import type { Group } from './group-types.js'

/** The longest delay of a JoinGroup, measured from the first request of any of the starting consumers. */
const WAIT_MS_MAX: Millis = 300
/** The maximum number of groups whose joins are delayed at the same time. Other groups start without a delay. */
const GROUPS_MAX = 1000

interface Start {
  /** The open connections that sent FindCoordinator. Maps each id to a function that stops watching for its close. */
  readonly seekers: Map<number, () => void>
  /**
   * How many consumers to wait for: the peak size of `seekers`. Counting all connections, including closed ones, would
   * count each librdkafka client twice.
   */
  expected: number
  readonly joins: (() => void)[]
  readonly timer: Timer
}

/**
 * Delays JoinGroup so that consumers that start together all join the first generation. Otherwise the fastest consumer
 * forms a generation alone, and the rest wait for its next heartbeat. Unlike `group.initial.rebalance.delay.ms`, the
 * delay ends as soon as all expected clients have joined. A client is expected once it has sent FindCoordinator or has
 * been given a member id.
 */
export class StartingMembers {
  readonly #clock: Clock
  readonly #groupOf: (groupId: string) => Group | undefined
  readonly #starts = new Map<string, Start>()

  constructor(clock: Clock, groupOf: (groupId: string) => Group | undefined) {
    this.#clock = clock
    this.#groupOf = groupOf
  }

  onFindCoordinator(
    groupId: string,
    { connectionId, onClose }: Pick<RequestContext, 'connectionId' | 'onClose'>,
  ): void {
    // Ignore requests from inside this process, which have a negative connection id.
    const start = connectionId < 0 ? null : this.#startOf(groupId)
    if (start === null || start.seekers.has(connectionId)) return
    let isOpen = true
    const cancel = onClose(() => {
      isOpen = false
      start.seekers.delete(connectionId)
    })
    if (isOpen) start.seekers.set(connectionId, cancel)
    start.expected = Math.max(start.expected, start.seekers.size)
  }

  /** Returns a promise that resolves when a JoinGroup may continue, or null if the request need not wait. */
  admit(groupId: string): Promise<void> | null {
    const start = this.#startOf(groupId)
    if (start === null) return null
    return new Promise(resolve => {
      start.joins.push(resolve)
      const group = this.#groupOf(groupId)
      const expected = Math.max(start.expected, group?.type === 'classic' ? group.pendingJoin.size : 0)
      if (start.joins.length >= expected) this.#end(groupId)
    })
  }

  close(): void {
    for (const groupId of this.#starts.keys()) this.#end(groupId)
  }

  #startOf(groupId: string): Start | null {
    const known = this.#starts.get(groupId)
    if (known !== undefined) return known
    if ((this.#groupOf(groupId)?.state ?? 'Empty') !== 'Empty' || this.#starts.size >= GROUPS_MAX) return null
    const timer = this.#clock.at(this.#clock.now() + WAIT_MS_MAX, () => this.#end(groupId))
    const start: Start = { seekers: new Map(), expected: 0, joins: [], timer }
    this.#starts.set(groupId, start)
    return start
  }

  #end(groupId: string): void {
    const { seekers, joins, timer } = this.#starts.get(groupId)!
    this.#starts.delete(groupId)
    timer.cancel()
    for (const cancel of seekers.values()) cancel()
    for (const proceed of joins) proceed()
  }
}
