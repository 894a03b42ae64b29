import assert from 'node:assert/strict'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { allOf } from '../../../support/stores/store-contract.js'
import { eventually } from '../../../support/wait.js'
import { beginUpload, type S3Server } from '../../object-store/servers.js'

export const PREFIX = 'cluster/'
const EMPTY_MS_MAX = 120_000
const SEGMENT = '00000000000000000000-c29tZSBzZWdtZW50IGlkIQ'
const OTHER_TOPIC = 'other-b3RoZXIgY2x1c3RlciBpZA/0'

/** The whole bucket, seen without the proxy. It knows which of its objects do not belong to the cluster. */
export class Bucket {
  readonly #server: S3Server
  readonly #store: ObjectStore
  readonly #foreign = { objects: [] as string[], uploads: [] as string[] }

  constructor(server: S3Server) {
    this.#server = server
    this.#store = server.open()
  }

  /** Adds what other users of a bucket may have, even under the same prefix. */
  async addForeign(): Promise<void> {
    const segments = [`${PREFIX}${OTHER_TOPIC}/${SEGMENT}.log`, `cluster-2/${OTHER_TOPIC}/${SEGMENT}.log`]
    for (const key of ['notes.txt', `${PREFIX}notes.txt`, ...segments]) await this.#addForeignObject(key)
    for (const key of segments.map(segment => segment.replace(/log$/, 'indexes'))) {
      await beginUpload(this.#server, key)
      this.#foreign.uploads.push(key)
    }
  }

  /** Adds what interrupted uploads leave in the folder of a partition, and a foreign object beside it. */
  async addLeftovers(topic: string): Promise<void> {
    const { objects } = await this.#content()
    const folder = objects.find(key => key.startsWith(`${PREFIX}${topic}-`))!.replace(/[^/]+$/, '')
    await this.#store.put(`${folder}${SEGMENT}.indexes`, Buffer.from('orphan'))
    await beginUpload(this.#server, `${folder}${SEGMENT}.log`)
    await this.#addForeignObject(`${folder}notes.txt`)
  }

  /** Waits until the bucket has the foreign objects and uploads, and nothing else. */
  async untilEmpty(): Promise<void> {
    const expected = { objects: this.#foreign.objects.toSorted(), uploads: this.#foreign.uploads.toSorted() }
    await eventually(async () => assert.deepEqual(await this.#content(), expected), EMPTY_MS_MAX, 500)
  }

  close(): void {
    this.#store.close()
  }

  async #content(): Promise<Record<'objects' | 'uploads', string[]>> {
    const keysOf = async (pages: AsyncIterable<readonly { readonly key: string }[]>) =>
      (await allOf(pages)).map(({ key }) => key).sort()
    return { objects: await keysOf(this.#store.list('')), uploads: await keysOf(this.#store.listUnfinished('')) }
  }

  async #addForeignObject(key: string): Promise<void> {
    await this.#store.put(key, Buffer.from('foreign'))
    this.#foreign.objects.push(key)
  }
}
