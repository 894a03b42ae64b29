import { FRESH_MS } from '#storage/log/reading/fresh-ranges.js'
import { LogFileRange } from '#storage/log/reading/log-range.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { FetchPartition } from './fetch-partition.js'
import { dropEmptyBatches, type FetchParameters, isConsumer } from './fetch-reading.js'
import { INSERTED_BYTES_MIN } from './fetch-response.js'
import type { RecordLoads } from './record-loads.js'

/** Records below this size are cheaper to copy than to send from their file. */
const RANGE_BYTES_MIN = 32 * 1024
/** Small records share buffers of this size, until the response has copied them. */
const SHARED_BYTES = 64 * 1024

/** Whether a partition's records can be sent from their file, if the connection takes files. */
export function suitsFile({ bytes, isFinal }: FetchPartition): boolean {
  return isFinal && bytes >= RANGE_BYTES_MIN
}

/**
 * Gets the local records of one response ready, so that all sizes are known before the response is laid out. Records
 * come from memory or from a range of their file. For a consumer, the rule is:
 *
 *   from memory   the copy is checked, and the checked bytes are sent
 *   from a file   the range is checked unless it is fresh (see FreshRanges), and its pages are sent
 */
export class ResponseRecords {
  readonly #loads: RecordLoads
  readonly #parameters: FetchParameters
  readonly #clock: Clock
  readonly #now: Millis
  readonly #own: Buffer[] = []
  readonly #shared: Buffer[] = []
  #sharedAt = SHARED_BYTES

  constructor(loads: RecordLoads, parameters: FetchParameters, clock: Clock, now: Millis) {
    this.#loads = loads
    this.#parameters = parameters
    this.#clock = clock
    this.#now = now
  }

  /** Sets `asked.records`, and lowers `asked.bytes` to what may be sent. Throws LogError and ColdRead. */
  prepare(asked: FetchPartition, takesFiles: boolean): void {
    const range = takesFiles && suitsFile(asked) ? this.#range(asked) : null
    asked.records = range ?? asked.load?.buffer?.subarray(0, asked.bytes) ?? this.#copy(asked)
    asked.bytes = asked.records.length
  }

  #range(asked: FetchPartition): LogFileRange | null {
    const [log, location] = [asked.log!, asked.location!]
    const { replicaId, skipsEmpty } = this.#parameters
    if (!isConsumer(replicaId)) return new LogFileRange(log, location)
    const length = log.io.withoutWaiting(() => log.fresh.check(location, this.#now, skipsEmpty))
    if (length === 0) return null
    location.length = length
    return new LogFileRange(log, location, () => this.#clock.now() - this.#now <= FRESH_MS)
  }

  #copy(asked: FetchPartition): Buffer {
    const log = asked.log!
    const location = asked.location!
    const target = this.#allocate(location.length)
    if (log.readLastWrite(location, target, 0, this.#now)) return target
    log.io.withoutWaiting(() => log.readWhole(location, target))
    const { replicaId, skipsEmpty } = this.#parameters
    if (!isConsumer(replicaId)) return target
    const intactBytes = log.countIntactBytes(location, target, 0)
    const bytes = skipsEmpty ? dropEmptyBatches(target, intactBytes) : intactBytes
    return bytes === target.length ? target : target.subarray(0, bytes)
  }

  #allocate(bytes: number): Buffer {
    if (bytes >= INSERTED_BYTES_MIN) {
      this.#own.push(this.#loads.allocate(bytes))
      return this.#own.at(-1)!.subarray(0, bytes)
    }
    if (this.#sharedAt + bytes > SHARED_BYTES) {
      this.#shared.push(this.#loads.allocate(SHARED_BYTES))
      this.#sharedAt = 0
    }
    return this.#shared.at(-1)!.subarray(this.#sharedAt, (this.#sharedAt += bytes))
  }

  /** Frees the small records. Call it when the response has been laid out. */
  onLaidOut(): void {
    for (const buffer of this.#shared) this.#loads.free(buffer)
  }

  onSent(): void {
    for (const buffer of this.#own) this.#loads.free(buffer)
  }
}
