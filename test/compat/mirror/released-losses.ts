/** Ottla 0.10.0 can lose records in mirrors and backups while reporting success. This version must detect each loss. */

import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { ErrorCode } from '#protocol/errors.js'
import type { Fetch } from '#protocol/messages/fetch.js'
import type { Metadata } from '#protocol/messages/metadata.js'
import * as batch from '#protocol/records/batch.js'
import { type ResponseOutputOf, ZERO_UUID } from '#protocol/schema.js'
import { type EmbeddedBroker, startBroker } from '#src/index.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { outputOf, run } from '../../harness/process.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { legacyMessage } from '../../storage/log/support.js'
import { listSegments } from '../../support/system/segment-files.js'
import { until } from '../../support/wait.js'
import { installCommit } from '../lifecycle/earlier-version.js'

const RELEASE = '0.10.0'
const OPTIONS = { 'offsets.topic.num.partitions': 1, 'log.retention.ms': -1 }

/** Changes the responses that the released version gets from the source. */
type Relay = (apiName: string, response: ResponseOutputOf<typeof Fetch> & ResponseOutputOf<typeof Metadata>) => void

/** A source with the topic `t`, a target, and the released version of Ottla that copies from one to the other. */
class Scene {
  source!: EmbeddedBroker
  target!: EmbeddedBroker
  readonly #script: string
  readonly #folder: string

  constructor(script: string, folder: string) {
    this.#script = script
    this.#folder = folder
  }

  async start(context: SuiteContext): Promise<void> {
    this.source = await startBroker({ dataDirectory: join(this.#folder, 'source'), options: OPTIONS })
    this.target = await startBroker({ options: OPTIONS })
    context.defer(() => Promise.all([this.source.close(), this.target.close()]))
  }

  /** Writes batches of 10 records of 1 KiB. */
  async produce(from: number, to: number): Promise<void> {
    for (let offset = from; offset < to; offset += 10) {
      const records = Array.from({ length: 10 }, (_, at) => ({ key: `${offset + at}`, value: 'v'.repeat(1024) }))
      await this.source.produce('t', records)
    }
  }

  /** Changes the segment files of the source while it is stopped. */
  async editSegments(edit: (paths: string[]) => void): Promise<void> {
    await this.source.stop()
    edit(listSegments(join(this.#folder, 'source', 't-0')))
    await this.source.start()
  }

  /** Runs the released mirror until it says that it has caught up. */
  async mirror(relay: Relay = () => {}): Promise<void> {
    const [client, target] = [await this.#connect(this.source, relay), await this.#connect(this.target, () => {})]
    const [stop, startMs] = [new AbortController(), Date.now()]
    const parts = { copiesGroups: true, copiesSchemas: true, copiesAcls: false, replicationFactor: null }
    const settings = { source: this.source.bootstrapServers, selection: { topics: [], exclude: [] }, ...parts }
    let status = { checkpointMs: 0, state: '', lagRecords: 0, problems: [] }
    const running = (await this.#load('tools/mirror/mirror')).runMirror({
      ...{ name: 'default', source: { client, registry: null }, target, settings, bytesPerSecond: Infinity },
      ...{ signal: stop.signal, say() {}, onStatus: (latest: typeof status) => (status = latest) },
    })
    try {
      const isDone = () => status.checkpointMs > startMs && status.state === 'following' && status.lagRecords === 0
      await until(() => status, isDone, { what: 'a lag of 0', timeoutMs: 30_000 })
      assert.deepEqual(status.problems, [])
    } finally {
      stop.abort()
      await running.catch(() => {})
      for (const one of [client, target]) one.close()
    }
  }

  /** Makes a backup with the released version, which must report no problem. */
  async backUp(relay: Relay = () => {}): Promise<void> {
    const client = await this.#connect(this.source, relay)
    const store = await (await this.#load('object-store/open-store')).openStore(join(this.#folder, 'backup'))
    const { signal } = new AbortController()
    const choices = { topics: [], exclude: [], without: [], isFull: false, takesOver: false }
    const ports = { registry: async () => null, signal, wallTime: Date.now, onProgress() {} }
    try {
      assert.deepEqual(
        (await (await this.#load('tools/backup/back-up')).backUp(client, store, { ...choices, ...ports })).problems,
        [],
      )
    } finally {
      client.close()
      store.close()
    }
  }

  async promote(): Promise<void> {
    const args = [this.#script, 'mirror', 'promote', '--yes', '--no-wait', '-b', this.target.bootstrapServers]
    outputOf('the promotion', await run(process.execPath, args))
  }

  async expect(copy: 'mirror' | 'backup', status: number, finding: RegExp): Promise<void> {
    const line = copy === 'mirror' ? 'mirror verify' : `backup verify ${join(this.#folder, 'backup')} --against`
    const result = await commandsFor(copy === 'mirror' ? this.target : this.source).run(`${line} --timeout 5s`)
    assert.match(result.stdout + result.stderr, finding)
    assert.equal(result.status, status, result.stdout)
  }

  #load(module: string) {
    return import(pathToFileURL(join(this.#script, '../../src', `${module}.js`)).href)
  }

  async #connect({ bootstrapServers: bootstrapServer }: EmbeddedBroker, relay: Relay) {
    const settings = await (await this.#load('cli/connection/client-settings')).loadClientSettings({
      bootstrapServer,
      timeout: 30_000,
    })
    const client = new (await this.#load('kafka-client/client')).Client(settings, () => {})
    const toAddress = client.toAddress.bind(client)
    client.toAddress = async (address: unknown, api: { name: string }, request: unknown) => {
      const response = await toAddress(address, api, request)
      relay(api.name, response)
      return response
    }
    return client
  }
}

const fetchesNothing: Relay = (apiName, response) => {
  if (apiName !== 'Fetch' && apiName !== 'MirrorFetch') return
  for (const { partitions } of response.responses)
    for (const one of partitions) Object.assign(one, { records: Buffer.alloc(0) })
}

const hidesIds: Relay = (apiName, response) => {
  for (const topic of apiName === 'Metadata' ? response.topics : []) {
    if (topic.errorCode === ErrorCode.NONE) Object.assign(topic, { topicId: ZERO_UUID })
    for (const partition of topic.partitions) Object.assign(partition, { leaderEpoch: -1 })
  }
}

type Loss = (scene: Scene, inSource: (line: string) => Promise<string>) => Promise<void>

const LOSSES: Readonly<Record<string, Loss>> = {
  async 'empty responses for a compacted topic'(scene, inSource) {
    await inSource('topics create t --partitions 1 --config cleanup.policy=compact')
    await scene.produce(0, 1000)
    await scene.backUp(fetchesNothing)
    await scene.expect('backup', 4, /t-0: the backup lacks the last value of 1000 keys/)
    await scene.mirror(fetchesNothing)
    await scene.expect('mirror', 4, /t-0: the target lacks the last value of 1000 keys/)
    await scene.promote()
    await scene.expect('mirror', 4, /t-0: the target lacks the last value of 1000 keys/)
  },

  async 'a flipped bit in a base offset'(scene, inSource) {
    await inSource('topics create t --partitions 1 --config segment.bytes=1048576')
    await scene.produce(0, 3000)
    await scene.editSegments(paths => {
      for (const path of paths) {
        const bytes = readFileSync(path)
        const at = [...batch.batchPositions(bytes)].find(one => batch.baseOffset(bytes, one) === 1500)
        if (at !== undefined) bytes[at + 6]! ^= 0x02
        writeFileSync(path, bytes)
      }
    })
    await scene.backUp()
    await scene.expect('backup', 1, /t-0 cannot be read: the batch at offset 1500 is damaged/)
  },

  async 'a missing segment'(scene, inSource) {
    await inSource('topics create t --partitions 1 --config segment.bytes=1048576')
    await scene.produce(0, 3000)
    await scene.editSegments(paths => {
      for (const suffix of ['.log', '.index', '.timeindex']) rmSync(paths[1]!.replace(/\.log$/, suffix))
    })
    await scene.backUp()
    await scene.expect('backup', 1, /t-0: both sides lack \d+ records/)
    await scene.mirror()
    await scene.expect('mirror', 1, /t-0: both sides lack \d+ records/)
  },

  async 'retention before the copy'(scene, inSource) {
    await inSource('topics create t --partitions 1')
    await scene.produce(0, 100)
    await inSource('consume t -g reader -n 100')
    await scene.mirror()
    await scene.produce(100, 300)
    await inSource('topics truncate t --before 250 --yes')
    await scene.mirror()
    await scene.expect('mirror', 1, /offsets 100 to 249/)
    // The promotion deletes the records before the gap. After that, only the group's committed offset reveals the loss.
    await scene.promote()
    await scene.expect('mirror', 1, /Group 'reader' has not read offsets 100 to 249 of t-0/)
  },

  async 'a topic without an id that is created again'(scene, inSource) {
    const create = async (count: number, fill: number) => {
      await inSource('topics create t --partitions 1')
      const messages = Array.from({ length: count }, (_, offset) => legacyMessage(offset, fill))
      await scene.editSegments(([path]) => writeFileSync(path!, Buffer.concat(messages)))
    }
    await create(100, 1)
    await scene.mirror(hidesIds)
    await scene.expect('mirror', 0, /100 equal records/)
    await inSource('topics delete t --yes')
    await create(150, 2)
    await scene.mirror(hidesIds)
    await scene.expect('mirror', 4, /t-0: the target and the source have different records from offset 0 on/)
  },
}

export async function releasedLosses(context: SuiteContext): Promise<void> {
  const script = await installCommit(RELEASE)
  for (const [name, loss] of Object.entries(LOSSES)) {
    await check(context, name, async () => {
      const scene = new Scene(script, temporaryFolder(context, 'losses'))
      await scene.start(context)
      await loss(scene, commandsFor(scene.source).ok)
    })
  }
}
