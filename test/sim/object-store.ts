import { setMaxListeners } from 'node:events'
import { expectKey } from '#src/object-store/keys.js'
import type { ObjectContent, ObjectStore, StoredObject, UnfinishedUpload } from '#src/object-store/object-store.js'
import { StoreFailure } from '#src/object-store/object-store.js'
import type { Millis } from '#src/runtime/ports.js'
import type { SimBucket, StoreMood } from './bucket.js'
import type { SimProcess } from './process.js'

/** After this time, a call that has no answer fails. It stands for all attempts of a real store. */
const TIMEOUT_MS: Millis = 2000
/** A late request takes effect up to this long after its timeout. */
const LATE_MS: Millis = 8000
const PART_BYTES = 5000

/** What a store shares with its copies for other prefixes. */
export interface StoreClient {
  readonly bucket: SimBucket
  readonly process: SimProcess
  readonly mood: StoreMood
  readonly closing: AbortController
}

/**
 * The object store port of a process. A request travels to the bucket, takes effect there, and its answer travels back.
 * A request that has left takes effect even if its caller has given up or died.
 */
export class SimStore implements ObjectStore {
  readonly url: string
  readonly #client: StoreClient
  readonly #prefix: string

  constructor(client: StoreClient, prefix: string) {
    this.url = `sim://bucket/${prefix}`
    this.#client = client
    this.#prefix = prefix
  }

  /** An upload whose request fails, or whose process dies, stays unfinished. */
  async put(key: string, content: Buffer | ObjectContent, signal?: AbortSignal): Promise<void> {
    const { bucket, process } = this.#client
    const whole = this.#wholeKey(key)
    const write = (bytes: Buffer): void => {
      bucket.events.writing?.(process, whole, bytes)
      bucket.write(whole, bytes)
    }
    if (Buffer.isBuffer(content)) {
      const bytes = Buffer.from(content)
      return this.#change(`put ${key}`, signal, () => write(bytes))
    }
    const id = await this.#change(`begin ${key}`, signal, () => bucket.begin(whole))
    const bytes = Buffer.alloc(content.size)
    try {
      for (let at = 0; at < bytes.length; at += PART_BYTES) {
        await this.#unlessAborted(signal, () => content.read(at, bytes.subarray(at, at + PART_BYTES)))
      }
    } catch (error) {
      await this.#change(`abort ${key}`, undefined, () => bucket.uploads.delete(id)).catch(() => {})
      throw error
    }
    await this.#change(`complete ${key}`, signal, () => {
      if (!bucket.uploads.delete(id)) throw this.#failure('unavailable', `the upload of ${key} was aborted`)
      write(bytes)
    })
  }

  async get(key: string, bytesMax: number, signal?: AbortSignal): Promise<Buffer> {
    const bytes = await this.#bytesOf(key, signal)
    if (bytes.length > bytesMax) throw this.#failure('damaged', `${key} has more than ${bytesMax} bytes`)
    return Buffer.from(bytes)
  }

  async read(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<number> {
    return (await this.#bytesOf(key, signal)).subarray(position).copy(target)
  }

  #bytesOf(key: string, signal: AbortSignal | undefined): Promise<Buffer> {
    const { bucket } = this.#client
    const whole = this.#wholeKey(key)
    return this.#call(`read ${key}`, signal, false, () => {
      const object = bucket.objects.get(whole)
      if (object === undefined) throw this.#failure('missing', `${key} does not exist`)
      bucket.events.count('store: object read')
      return object.bytes
    })
  }

  list(prefix: string, signal?: AbortSignal): AsyncIterable<readonly StoredObject[]> {
    const { objects } = this.#client.bucket
    return this.#pages(prefix, signal, () =>
      [...objects].map(([key, { bytes, modifiedMs }]) => ({ key, size: bytes.length, modifiedMs })),
    )
  }

  listUnfinished(prefix: string, signal?: AbortSignal): AsyncIterable<readonly UnfinishedUpload[]> {
    const { uploads } = this.#client.bucket
    return this.#pages(prefix, signal, () => [...uploads].map(([id, upload]) => ({ ...upload, id })))
  }

  /** Each page is a request of its own, so it shows what has changed since the previous one. */
  async *#pages<T extends { readonly key: string; readonly id?: string }>(
    prefix: string,
    signal: AbortSignal | undefined,
    all: () => T[],
  ): AsyncIterable<readonly T[]> {
    const { pageSize } = this.#client.bucket
    this.#wholeKey(`${prefix}x`)
    let after = ''
    const next = () =>
      all()
        .filter(({ key }) => key.startsWith(this.#prefix + prefix))
        .map(item => ({ item, place: `${Buffer.from(item.key).toString('latin1')}\0${item.id ?? ''}` }))
        .filter(({ place }) => place > after)
        .sort((left, right) => (left.place < right.place ? -1 : 1))
    for (;;) {
      const rest = await this.#call(`list ${prefix}`, signal, false, next)
      const page = rest.slice(0, pageSize)
      if (page.length > 0) yield page.map(({ item }) => ({ ...item, key: item.key.slice(this.#prefix.length) }))
      if (rest.length <= pageSize) return
      after = page.at(-1)!.place
    }
  }

  /** The keys are removed in two requests, so that a failure may leave some of them. */
  async delete(keys: readonly string[], signal?: AbortSignal): Promise<void> {
    const { bucket, process } = this.#client
    const all = keys.map(key => this.#wholeKey(key))
    const cut = bucket.random.below(keys.length + 1)
    for (const part of [all.slice(0, cut), all.slice(cut)]) {
      if (part.length === 0) continue
      await this.#change(`delete ${part}`, signal, () => {
        for (const key of part) bucket.remove(process, key)
      })
    }
  }

  abortUnfinished({ key, id }: UnfinishedUpload, signal?: AbortSignal): Promise<void> {
    const { bucket, process } = this.#client
    return this.#change(`abort ${key}`, signal, () => bucket.abort(process, id))
  }

  withPrefix(prefix: string): ObjectStore {
    return new SimStore(this.#client, prefix)
  }

  close(): void {
    this.#client.closing.abort(this.#failure('unavailable', 'the store is closed'))
  }

  #wholeKey(key: string): string {
    expectKey(this.url, this.#prefix + key)
    return this.#prefix + key
  }

  #failure(kind: StoreFailure['kind'], text: string): StoreFailure {
    return new StoreFailure(kind, `${this.url}: ${text}`)
  }

  #change<T>(what: string, signal: AbortSignal | undefined, effect: () => T): Promise<T> {
    const { bucket, process } = this.#client
    return this.#call(what, signal, true, () => {
      bucket.scheduler.note('store', `${process.name}: ${what}`)
      if (process.isDead) bucket.events.count('store: change after the death of its node')
      return effect()
    })
  }

  #call<T>(what: string, signal: AbortSignal | undefined, isChange: boolean, effect: () => T): Promise<T> {
    const { bucket, process } = this.#client
    const { scheduler } = bucket
    const send = (resolve: (value: T) => void, reject: (error: unknown) => void): void => {
      process.effect()
      const { effectMs, failureMs } = this.#drawFate(isChange)
      const fail = () => reject(this.#failure('unavailable', `${what} has failed`))
      if (failureMs !== null) scheduler.after(failureMs, process, 'store', fail)
      if (effectMs === null) return
      if (isChange) bucket.pending++
      scheduler.after(effectMs, null, 'store', () => {
        if (isChange) bucket.pending--
        const answer = outcomeOf(effect, resolve, reject)
        if (failureMs === null) scheduler.after(this.#drawLatency(), process, 'store', answer)
      })
      if (isChange) bucket.events.changing(process)
    }
    return this.#unlessAborted(signal, () => new Promise(send))
  }

  /** Rejects as soon as the signal is aborted or the store is closed. The work goes on. */
  #unlessAborted<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    const signals = [...(signal ? [signal] : []), this.#client.closing.signal]
    setMaxListeners(0, ...signals)
    return new Promise((resolve, reject) => {
      for (const each of signals) each.throwIfAborted()
      const onAbort = (): void => reject(signals.find(({ aborted }) => aborted)!.reason)
      for (const each of signals) each.addEventListener('abort', onAbort)
      void work()
        .then(resolve, reject)
        .finally(() => {
          for (const each of signals) each.removeEventListener('abort', onAbort)
        })
    })
  }

  /** When a request takes effect, and when its caller sees a failure; null for never. */
  #drawFate(isChange: boolean): { effectMs: Millis | null; failureMs: Millis | null } {
    const { bucket, mood } = this.#client
    const { random, events } = bucket
    const happens = (oneIn: number) => oneIn !== Infinity && random.below(oneIn) === 0
    const latencyMs = this.#drawLatency()
    if (mood.isDown) return { effectMs: null, failureMs: TIMEOUT_MS }
    if (isChange && happens(mood.lateOneIn)) {
      events.count('store: change after its timeout')
      return { effectMs: TIMEOUT_MS + random.next() * LATE_MS, failureMs: TIMEOUT_MS }
    }
    if (!happens(mood.failOneIn)) return { effectMs: latencyMs, failureMs: null }
    events.count('store: call failed')
    return { effectMs: random.below(2) === 0 ? null : latencyMs, failureMs: 2 * latencyMs }
  }

  #drawLatency(): Millis {
    const { bucket, mood } = this.#client
    return bucket.random.next() * mood.latencyMs
  }
}

/** Runs the effect now. The result tells its outcome to the caller. */
function outcomeOf<T>(effect: () => T, resolve: (value: T) => void, reject: (error: unknown) => void): () => void {
  try {
    const value = effect()
    return () => resolve(value)
  } catch (error) {
    if (!(error instanceof StoreFailure)) throw error
    return () => reject(error)
  }
}
