import { compareKeys, expectKey } from '#src/object-store/keys.js'
import type { ObjectContent, ObjectStore, StoredObject, UnfinishedUpload } from '#src/object-store/object-store.js'
import { StoreFailure } from '#src/object-store/object-store.js'
import { StoreCalls } from '#src/object-store/store-calls.js'

export interface StoreCall {
  readonly name: 'put' | 'get' | 'read' | 'list' | 'delete' | 'listUnfinished' | 'abortUnfinished'
  /** With the prefix of the store. A deletion of several objects is one call for each. */
  readonly key: string
  /** Of a read. */
  readonly position?: number
  readonly length?: number
}

/** The content of a {@link MemoryStore}, by whole keys. Tests read and change it directly. */
export class MemoryBucket {
  readonly objects = new Map<string, { readonly bytes: Buffer; readonly modifiedMs: number }>()
  /** By id. A put that fails in `before`, or whose content fails, leaves none. */
  readonly unfinished = new Map<string, UnfinishedUpload>()
  readonly calls: StoreCall[] = []
  pageSize = 1000
  wallTime: () => number = () => Date.now()
  /** Runs before a call has its effect. It delays the call by waiting, and fails it by throwing. */
  before: (call: StoreCall) => unknown = () => {}
  /** Runs after the effect, so that a call can fail or hang although it has taken effect. */
  after: (call: StoreCall) => unknown = () => {}

  keys(): string[] {
    return [...this.objects.keys()].sort(compareKeys)
  }
}

/** An object store in memory. Several stores may share a bucket, and each is closed by itself. */
export class MemoryStore implements ObjectStore {
  readonly url: string
  readonly bucket: MemoryBucket
  readonly #prefix: string
  readonly #calls: StoreCalls

  constructor(bucket = new MemoryBucket(), prefix = '', calls = new StoreCalls('memory://')) {
    this.url = `memory://${prefix}`
    this.bucket = bucket
    this.#prefix = prefix
    this.#calls = calls
  }

  put(key: string, content: Buffer | ObjectContent, signal?: AbortSignal): Promise<void> {
    return this.#run({ name: 'put', key }, signal, async whole => {
      const bytes = Buffer.isBuffer(content) ? Buffer.from(content) : Buffer.alloc(content.size)
      if (!Buffer.isBuffer(content) && content.size > 0) await content.read(0, bytes)
      this.bucket.objects.set(whole, { bytes, modifiedMs: this.bucket.wallTime() })
    })
  }

  get(key: string, bytesMax: number, signal?: AbortSignal): Promise<Buffer> {
    return this.#run({ name: 'get', key }, signal, () => {
      const bytes = this.#bytesOf(key)
      if (bytes.length > bytesMax) throw new StoreFailure('damaged', `${this.url}: ${key} has ${bytes.length} bytes`)
      return Buffer.from(bytes)
    })
  }

  read(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<number> {
    const call = { name: 'read', key, position, length: target.length } as const
    return this.#run(call, signal, () => this.#bytesOf(key).subarray(position).copy(target))
  }

  list(prefix: string, signal?: AbortSignal): AsyncIterable<readonly StoredObject[]> {
    return this.#pages('list', prefix, signal, () =>
      [...this.bucket.objects].map(([key, { bytes, modifiedMs }]) => ({ key, size: bytes.length, modifiedMs })),
    )
  }

  async delete(keys: readonly string[], signal?: AbortSignal): Promise<void> {
    for (const key of keys) await this.#run({ name: 'delete', key }, signal, whole => this.bucket.objects.delete(whole))
  }

  listUnfinished(prefix: string, signal?: AbortSignal): AsyncIterable<readonly UnfinishedUpload[]> {
    return this.#pages('listUnfinished', prefix, signal, () => [...this.bucket.unfinished.values()])
  }

  async abortUnfinished({ key, id }: UnfinishedUpload, signal?: AbortSignal): Promise<void> {
    await this.#run({ name: 'abortUnfinished', key }, signal, () => this.bucket.unfinished.delete(id))
  }

  withPrefix(prefix: string): ObjectStore {
    return new MemoryStore(this.bucket, prefix, this.#calls)
  }

  close(): void {
    this.#calls.close()
  }

  #bytesOf(key: string): Buffer {
    const found = this.bucket.objects.get(this.#prefix + key)
    if (found === undefined) throw new StoreFailure('missing', `${this.url}: ${key} does not exist`)
    return found.bytes
  }

  async *#pages<T extends { readonly key: string }>(
    name: 'list' | 'listUnfinished',
    prefix: string,
    signal: AbortSignal | undefined,
    all: () => T[],
  ): AsyncIterable<T[]> {
    const found = await this.#run({ name, key: prefix }, signal, whole =>
      all()
        .filter(({ key }) => key.startsWith(whole))
        .map(entry => ({ ...entry, key: entry.key.slice(this.#prefix.length) }))
        .sort((a, b) => compareKeys(a.key, b.key)),
    )
    for (let at = 0; at < found.length; at += this.bucket.pageSize) yield found.slice(at, at + this.bucket.pageSize)
  }

  #run<T>(relative: StoreCall, signal: AbortSignal | undefined, effect: (key: string) => T | Promise<T>): Promise<T> {
    return this.#calls.run(signal, async running => {
      const call = { ...relative, key: this.#prefix + relative.key }
      expectKey(this.url, call.name.startsWith('list') ? `${call.key}x` : call.key)
      this.bucket.calls.push(call)
      await this.bucket.before(call)
      running.signal.throwIfAborted()
      const result = await effect(call.key)
      await this.bucket.after(call)
      return result
    })
  }
}
