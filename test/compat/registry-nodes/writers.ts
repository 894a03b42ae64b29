import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { askRegistry, numberedSchema, registryJson } from '../../support/registry/registry-request.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from '../mixed/mixed-cluster.js'

const SUBJECTS = 5

export interface StoredSchema {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schema: string
}

/** Registers new schemas on every node, and remembers the ids that were acknowledged. */
export class Writers {
  lastId = 0
  readonly #ids = new Map<string, number>()
  readonly #counts = new Map<string, number>()
  readonly #refusals: string[] = []
  readonly #loops: Promise<void>[]
  #sent = 0
  #isStopped = false

  constructor(urls: readonly string[]) {
    this.#loops = [...urls, ...urls].map(url => this.#write(url))
  }

  /** Waits until each of these nodes has acknowledged more writes. */
  async progress(urls: readonly string[]): Promise<void> {
    this.#counts.clear()
    await eventually(
      async () =>
        assert.deepEqual(
          urls.filter(url => (this.#counts.get(url) ?? 0) < 20),
          [],
        ),
      SETTLE_MS,
    )
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
  }

  /** `stored` are the records of the topic. */
  async verify(stored: readonly StoredSchema[], urls: readonly string[]): Promise<void> {
    assert.deepEqual(this.#refusals, [])
    const versions = new Map<string, number>()
    for (const [index, { subject, version, id }] of stored.entries()) {
      assert.deepEqual({ id, version }, { id: index + 1, version: (versions.get(subject) ?? 0) + 1 })
      versions.set(subject, version)
    }
    assert.equal(new Set(stored.map(({ schema }) => schema)).size, stored.length)
    for (const [schema, id] of this.#ids) assert.equal(stored[id - 1]?.schema, schema)
    for (const { subject, version, id, schema } of stored) {
      const served = await Promise.all(
        urls.map(url => registryJson<StoredSchema>(`${url}/subjects/${subject}/versions/${version}`)),
      )
      for (const each of served) assert.deepEqual([each.id, each.schema], [id, schema])
    }
  }

  async #write(url: string): Promise<void> {
    while (!this.#isStopped) {
      const schema = numberedSchema(++this.#sent)
      const response = await askRegistry(`${url}/subjects/s${this.#sent % SUBJECTS}/versions`, { schema }).catch(
        () => null,
      )
      if (response?.status === 200) {
        this.lastId = JSON.parse(response.text).id
        this.#ids.set(schema, this.lastId)
        this.#counts.set(url, (this.#counts.get(url) ?? 0) + 1)
      } else if (response !== null && response.status < 500) this.#refusals.push(response.text)
      await pause(10)
    }
  }
}
