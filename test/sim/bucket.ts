import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import { type SimProcess, WALL_ZERO } from './process.js'
import type { Scheduler } from './scheduler.js'

/** How the store answers a node. */
export interface StoreMood {
  /** The longest time for each way of a request, ms. */
  latencyMs: Millis
  /** One in this many calls fails, before or after it has taken effect. */
  failOneIn: number
  /** One in this many puts and deletions times out, and takes effect later. */
  lateOneIn: number
  /** Every call times out. */
  isDown: boolean
}

export const CALM_STORE: Readonly<StoreMood> = {
  latencyMs: 10,
  failOneIn: Infinity,
  lateOneIn: Infinity,
  isDown: false,
}

export interface BucketObject {
  readonly bytes: Buffer
  readonly modifiedMs: number
}

export interface BucketUpload {
  readonly key: string
  readonly startedMs: number
}

export interface BucketEvents {
  /** A process begins a put or a deletion. */
  changing(process: SimProcess): void
  /** An object is about to be written. A StoreFailure refuses it. */
  writing?(process: SimProcess, key: string, bytes: Buffer): void
  /** An object is about to be removed. */
  removing(process: SimProcess, key: string, object: BucketObject): void
  /** An object has been removed. */
  removed(process: SimProcess, key: string): void
  /** An unfinished upload is about to be removed. */
  aborting(process: SimProcess, upload: BucketUpload): void
  count(what: string): void
}

/** The content of the simulated object store, which all nodes share. Keys include the prefix. It loses nothing. */
export class SimBucket {
  readonly objects = new Map<string, BucketObject>()
  /** By id. */
  readonly uploads = new Map<string, BucketUpload>()
  readonly scheduler: Scheduler
  readonly random: SeededRandom
  readonly pageSize: number
  events: BucketEvents = { changing() {}, removing() {}, removed() {}, aborting() {}, count() {} }
  /** The number of puts and deletions that are on their way, although their callers may have given up. */
  pending = 0
  /** The time of the store at virtual time 0. */
  wallZero = WALL_ZERO
  #uploadsBegun = 0

  constructor(scheduler: Scheduler, random: SeededRandom, pageSize: number) {
    this.scheduler = scheduler
    this.random = random
    this.pageSize = pageSize
  }

  /** The clock of the store, ms since 1970. */
  get wallTime(): number {
    return Math.floor(this.wallZero + this.scheduler.now)
  }

  write(key: string, bytes: Buffer): void {
    this.scheduler.mix(bytes.length)
    this.objects.set(key, { bytes, modifiedMs: this.wallTime })
  }

  /** Returns the id of the upload. */
  begin(key: string): string {
    const id = String(this.#uploadsBegun++)
    this.uploads.set(id, { key, startedMs: this.wallTime })
    return id
  }

  remove(process: SimProcess, key: string): void {
    const object = this.objects.get(key)
    if (object === undefined) return
    this.events.removing(process, key, object)
    this.objects.delete(key)
    this.events.removed(process, key)
  }

  abort(process: SimProcess, id: string): void {
    const upload = this.uploads.get(id)
    if (upload === undefined) return
    this.events.aborting(process, upload)
    this.uploads.delete(id)
  }
}
