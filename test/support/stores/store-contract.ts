import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import type { ObjectContent, ObjectStore } from '#src/object-store/object-store.js'
import { StoreFailure, type StoreFailureKind } from '#src/object-store/object-store.js'

/** An empty store with the prefix `own/`. */
export interface StoreUnderTest {
  readonly store: ObjectStore
  /** Leaves what a `put` of this key leaves if its process is killed. */
  interruptUpload(key: string): Promise<void>
}

export async function allOf<T>(pages: AsyncIterable<readonly T[]>): Promise<T[]> {
  const all: T[] = []
  for await (const page of pages) all.push(...page)
  return all
}

export async function keysIn(store: ObjectStore, prefix = ''): Promise<string[]> {
  return (await allOf(store.list(prefix))).map(({ key }) => key)
}

export function contentOf(bytes: Buffer): ObjectContent {
  return { size: bytes.length, read: async (position, target) => void bytes.copy(target, 0, position) }
}

export function failsAs(call: Promise<unknown>, kind: StoreFailureKind, message = /./): Promise<void> {
  return assert.rejects(call, error => {
    assert.ok(error instanceof StoreFailure, String(error))
    assert.equal(error.kind, kind, error.message)
    assert.match(error.message, message)
    return true
  })
}

const MIB = 2 ** 20
const text = (value: string): Buffer => Buffer.from(value)
const isRecent = (timeMs: number): boolean => Math.abs(timeMs - Date.now()) < 600_000

/** What every store must do. A bucket must have parts of 5 MiB. */
export const STORE_CONTRACT: Readonly<Record<string, (subject: StoreUnderTest) => Promise<void>>> = {
  async 'returns what was put last, also if it is empty'({ store }) {
    await store.put('a/b', text('first'))
    await store.put('a/b', contentOf(text('second')))
    await store.put('empty', Buffer.alloc(0))
    assert.deepEqual(await store.get('a/b', 6), text('second'))
    assert.equal((await store.get('empty', 0)).length, 0)
    assert.equal(await store.read('empty', 0, Buffer.alloc(4)), 0)
    await failsAs(store.get('a/b', 5), 'damaged', /a\/b/)
  },

  async 'reads ranges, and fewer bytes only at the end'({ store }) {
    await store.put('digits', text('0123456789'))
    const read = async (position: number, length: number): Promise<string> => {
      const target = Buffer.alloc(length + 2, '.')
      const count = await store.read('digits', position, target.subarray(1, length + 1))
      return `${count} ${target}`
    }
    assert.equal(await read(0, 10), '10 .0123456789.')
    assert.equal(await read(3, 2), '2 .34.')
    assert.equal(await read(8, 4), '2 .89...')
    assert.equal(await read(10, 2), '0 ....')
    assert.equal(await read(50, 2), '0 ....')
    assert.equal(await read(3, 0), '0 ..')
  },

  async 'names a missing object'({ store }) {
    await failsAs(store.get('nothing', 9), 'missing', /nothing/)
    await store.put('a/b', text('x'))
    await failsAs(store.get('a/c', 9), 'missing', /a\/c/)
    await failsAs(store.read('a/c', 0, Buffer.alloc(1)), 'missing', /a\/c/)
    await failsAs(store.get('a/b/c', 9), 'missing')
  },

  async 'stores an object of several parts'({ store }) {
    const bytes = randomBytes(11 * MIB + 17)
    await store.put('large', contentOf(bytes))
    assert.ok((await store.get('large', bytes.length)).equals(bytes))
    const target = Buffer.alloc(3 * MIB)
    assert.equal(await store.read('large', 4 * MIB + 1, target), target.length)
    assert.ok(target.equals(bytes.subarray(4 * MIB + 1, 7 * MIB + 1)))
    assert.deepEqual(await allOf(store.listUnfinished('')), [])
  },

  async 'keeps the old object and passes on the error if the content fails'({ store }) {
    await store.put('key', text('old'))
    const error = Object.assign(new Error('the disk has failed'), { code: 'EIO' })
    const read = async (position: number, target: Buffer): Promise<void> => {
      if (position + target.length > 10 * MIB) throw error
    }
    await assert.rejects(store.put('key', { size: 11 * MIB, read }), thrown => thrown === error)
    assert.deepEqual(await store.get('key', 9), text('old'))
    assert.deepEqual(await allOf(store.listUnfinished('')), [])
  },

  async 'lists by prefix, with sizes and times'({ store }) {
    assert.deepEqual(await keysIn(store), [])
    const keys = ['a/1', 'a/sub/x', 'a/z', 'ab/1', 'b']
    for (const key of keys.toReversed()) await store.put(key, text(key))
    const listed = await allOf(store.list(''))
    assert.deepEqual(
      listed.map(({ key, size, modifiedMs }) => [key, size, isRecent(modifiedMs)]),
      keys.map(key => [key, key.length, true]),
    )
    assert.deepEqual(await keysIn(store, 'a'), keys.slice(0, 4))
    assert.deepEqual(await keysIn(store, 'a/'), keys.slice(0, 3))
    assert.deepEqual(await keysIn(store, 'a/sub/x'), ['a/sub/x'])
    assert.deepEqual(await keysIn(store, 'c/'), [])
  },

  async 'lists the objects of a folder in the order of the bytes of their keys'({ store }) {
    const keys = ['T', 't-1', 't.x', 't0', '\uff5e', '\u{1f600}']
    for (const key of keys.toReversed()) await store.put(key, text('x'))
    assert.deepEqual(await keysIn(store), keys)
  },

  async 'keeps odd characters in keys'({ store }) {
    const names = ['a b', 'a+b', 'a%20b', 'a&amp;b', "a'(b)!", 'a=b;c,d', 'a#b', 'a~b@c$', 'é日本', '..a']
    if (process.platform !== 'win32') names.push('a?b*', '<a>"b"', 'a:b')
    const keys = names.map(name => `${name}/${name}`).sort()
    for (const key of keys) await store.put(key, text(key))
    for (const key of keys) assert.deepEqual(await store.get(key, 99), text(key))
    for (const key of keys) assert.deepEqual(await keysIn(store, key), [key])
    assert.deepEqual((await keysIn(store)).sort(), keys)
    await store.delete(keys)
    assert.deepEqual(await keysIn(store), [])
  },

  async 'refuses keys that could name something else'({ store }) {
    for (const key of ['', '../x', 'a/../../x', 'a//b', '/a', 'a/', './a', 'a\0b', 'a/'.repeat(600).concat('a')]) {
      await failsAs(store.put(key, text('x')), 'refused')
      await failsAs(store.get(key, 9), 'refused')
      await failsAs(store.delete([key]), 'refused')
    }
    await failsAs(keysIn(store, '../'), 'refused')
  },

  async 'deletes objects, also those that do not exist'({ store }) {
    await store.delete(['nothing'])
    for (const key of ['a/1', 'a/2', 'b/1']) await store.put(key, text(key))
    await store.delete([])
    await store.delete(['a/1', 'a/9', 'b/1', 'c/d/e'])
    assert.deepEqual(await keysIn(store), ['a/2'])
    await store.delete(['a/2'])
    await failsAs(store.get('a/2', 9), 'missing')
  },

  async 'stays below its prefix'({ store }) {
    const neighbour = store.withPrefix('own-')
    await neighbour.put('k', text('theirs'))
    await store.put('k', text('ours'))
    assert.deepEqual(await keysIn(store), ['k'])
    assert.deepEqual(await keysIn(neighbour), ['k'])
    assert.deepEqual(await store.withPrefix('').get('own-k', 9), text('theirs'))
    await neighbour.delete(['k'])
    assert.deepEqual(await store.withPrefix('').get('own/k', 9), text('ours'))
  },

  async 'lists and aborts unfinished uploads, which are no objects'({ store, interruptUpload }) {
    for (const key of ['a/1 +%.log', 'a/1 +%.log', 'b/2.log']) await interruptUpload(key)
    assert.deepEqual(await keysIn(store), [])
    assert.deepEqual(await allOf(store.withPrefix('other/').listUnfinished('')), [])
    const uploads = await allOf(store.listUnfinished('a/'))
    assert.deepEqual(
      uploads.map(({ key, startedMs }) => [key, isRecent(startedMs)]),
      Array(2).fill(['a/1 +%.log', true]),
    )
    for (const upload of [...uploads, uploads[0]!]) await store.abortUnfinished(upload)
    const rest = await allOf(store.listUnfinished(''))
    assert.deepEqual(
      rest.map(({ key }) => key),
      ['b/2.log'],
    )
    await store.abortUnfinished(rest[0]!)
  },

  async 'rejects with the reason of the signal, also while the content hangs'({ store }) {
    const reason = new Error('enough')
    await assert.rejects(store.get('a', 9, AbortSignal.abort(reason)), thrown => thrown === reason)
    const controller = new AbortController()
    const read = (): Promise<void> => new Promise(() => controller.abort(reason))
    await assert.rejects(store.put('a', { size: 9, read }, controller.signal), thrown => thrown === reason)
    assert.deepEqual(await keysIn(store), [])
  },

  async 'rejects running and later calls when it is closed'({ store }) {
    const other = store.withPrefix('other/')
    await failsAs(store.put('a', { size: 9, read: () => new Promise(() => store.close()) }), 'unavailable', /closed/)
    await failsAs(other.get('a', 9), 'unavailable', /closed/)
  },
}
