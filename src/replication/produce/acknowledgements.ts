import { ErrorCode } from '#protocol/errors.js'
import type { Channel } from '../../request/raw-handler.js'
import type { Parkable, ParkingPlace } from '../../runtime/parked.js'
import type { Millis } from '../../runtime/ports.js'
import type { Turn } from '../../runtime/turn.js'
import type { OffsetWaiter } from '../partition/offset-waiters.js'
import type { Partition, PartitionHost } from '../partition/partition.js'
import { changeErrorCode } from './produce-response.js'

/** The minimum wait for a confirmation. Clients without acks=all may send a timeout of 0. */
const TIMEOUT_MS_MIN: Millis = 1000
/** How many entries are kept for the next turn. */
const KEPT_MAX = 4096

/** The successful result of one batch in an encoded response. */
interface Acknowledgement {
  partition: Partition
  endOffset: number
  channel: Channel
  frame: Buffer
  errorAt: number
  timeoutMs: Millis
}

/**
 * The acknowledgements of this turn that are true only if this broker still leads. They are checked after the last
 * write of the turn, because any write may have blocked for longer than the broker's session. If a leadership is in
 * doubt, the connection holds its responses back until `Partition.whenConfirmed` has decided.
 */
export class Acknowledgements {
  readonly #host: PartitionHost
  readonly #parking: ParkingPlace
  readonly #turn: Turn
  /** The first `#count` entries belong to this turn. Entries are reused, so that a request allocates nothing. */
  readonly #entries: Acknowledgement[] = []
  #count = 0

  constructor(host: PartitionHost, parking: ParkingPlace, turn: Turn) {
    this.#host = host
    this.#parking = parking
    this.#turn = turn
  }

  /** Registers a result for the records before `endOffset`. `errorAt` is the position of its error code in `frame`. */
  add(
    partition: Partition,
    endOffset: number,
    channel: Channel,
    frame: Buffer,
    errorAt: number,
    timeoutMs: Millis,
  ): void {
    const entry = (this.#entries[this.#count++] ??= { partition, endOffset, channel, frame, errorAt, timeoutMs })
    entry.partition = partition
    entry.endOffset = endOffset
    entry.channel = channel
    entry.frame = frame
    entry.errorAt = errorAt
    entry.timeoutMs = timeoutMs
    this.#turn.request()
  }

  /** Call this between the writes and the responses of a turn. */
  check(): void {
    if (this.#count === 0) return
    const host = this.#host
    host.checkForPause()
    for (let i = 0; i < this.#count; i++) {
      const entry = this.#entries[i]!
      if (host.mayBeDeposed(entry.partition)) new HeldAcknowledgement(entry, this.#parking, host.now()).start()
    }
    if (this.#count > KEPT_MAX) this.#entries.length = KEPT_MAX
    this.#count = 0
  }
}

/** An acknowledgement that waits in its connection. If it fails, the batch gets REQUEST_TIMED_OUT: it was appended. */
class HeldAcknowledgement implements OffsetWaiter, Parkable {
  readonly endOffset: number
  readonly deadline: Millis
  parkedAt = -1
  isOver = false
  readonly #entry: Acknowledgement
  readonly #parking: ParkingPlace
  #release: (() => void) | undefined

  constructor(entry: Acknowledgement, parking: ParkingPlace, now: Millis) {
    this.endOffset = entry.endOffset
    this.deadline = now + Math.max(TIMEOUT_MS_MIN, entry.timeoutMs)
    this.#entry = { ...entry }
    this.#parking = parking
  }

  start(): void {
    const { partition, channel } = this.#entry
    this.#release = channel.responses.hold?.()
    if (this.#release !== undefined && this.#parking.park(this)) partition.whenConfirmed(this)
    else this.onDeadline()
  }

  onReached(): void {
    this.#settle(ErrorCode.NONE)
  }

  onLost(code: ErrorCode): void {
    this.#settle(code === ErrorCode.NOT_LEADER_OR_FOLLOWER ? ErrorCode.REQUEST_TIMED_OUT : code)
  }

  onDeadline(): void {
    this.#settle(ErrorCode.REQUEST_TIMED_OUT)
  }

  #settle(code: ErrorCode): void {
    if (this.isOver) return
    this.isOver = true
    this.#parking.leave(this)
    const { channel, frame, errorAt } = this.#entry
    // A closed connection has returned the frame to the pool, so another connection may be using it.
    if (code !== ErrorCode.NONE && !channel.closed) changeErrorCode(frame, errorAt, code)
    this.#release?.()
  }
}
