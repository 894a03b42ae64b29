import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { type StartClusterOptions, startCluster } from '#src/index.js'
import { reassign } from '#src/kafka-client/admin/reassignments.js'
import { Client } from '#src/kafka-client/client.js'
import { topicNames } from '#src/kafka-client/partitions.js'
import { LIST_OPTIONS, RATE_OPTIONS } from '#src/planner/throttles.js'
import type { MakePlan } from '#src/tools/balance/carry-out.js'
import { readOptions } from '#src/tools/balance/options.js'
import { readLayout } from '#src/tools/balance/read-layout.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'

export const WAIT_MS = 60_000
/** A move of a partition that `fill` has written to takes minutes at this rate. */
export const CRAWL = 1024
const BATCH_BYTES = 20_000

/** Three nodes with `disks` log directories each. If there are `users`, the helpers log in as 'admin'. */
export async function movingCluster(context: TestContext, disks = 1, more: StartClusterOptions = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-moves-'))
  const disk = (node: number, at: number) => join(folder, `${node}${'abc'[at]}`)
  const logDirs = (node: number) => Array.from({ length: disks }, (_, at) => disk(node, at)).join()
  const kafka = await startCluster({
    ...more,
    options: { 'replica.fetch.max.bytes': BATCH_BYTES, 'replica.fetch.wait.max.ms': 50, ...more.options },
    nodeOptions: node => ({ ...(disks > 1 && { 'log.dirs': logDirs(node) }), ...more.nodeOptions?.(node) }),
  })
  const clients: Client[] = []
  context.after(async () => {
    for (const one of clients) one.close()
    await kafka.close()
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
  })
  const configOf = (user: string) => {
    const login = `username="${user}" password="${more.users![user]}"`
    const jaas = `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ${login};`
    writeFileSync(join(folder, user), `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n${jaas}\n`)
    return join(folder, user)
  }
  const commandConfig = more.users && configOf('admin')
  const settings = await loadClientSettings({ bootstrapServer: kafka.bootstrapServers, commandConfig, timeout: 30_000 })
  const connect = () => clients[clients.push(new Client(settings, () => {})) - 1]!
  const client = connect()
  const commands = commandsFor(kafka, { OTTLA_COMMAND_CONFIG: commandConfig })
  const partitions = async (topic: string) => (await readLayout(client)).partitions.filter(one => one.topic === topic)
  const replicas = async (topic: string) =>
    (await partitions(topic)).map(one => `${one.replicas}${one.isMoving ? ' moving' : ''}`)
  /** Moves the partitions of a topic without a throttle. */
  const place = async (topic: string, wanted: readonly (readonly number[])[]) => {
    const changes = wanted.map((replicas, partition) => ({ topic, partition, replicas }))
    assert.deepEqual([...(await reassign(client, changes))], [])
    await eventually(async () => assert.deepEqual(await replicas(topic), wanted.map(String)), WAIT_MS)
  }
  return {
    ...commands,
    kafka,
    client,
    connect,
    commandsOf: (user: string) => commandsFor(kafka, { OTTLA_COMMAND_CONFIG: configOf(user) }),
    disk,
    partitions,
    replicas,
    place,
    async create(topic: string, wanted: readonly (readonly number[])[], flags = '') {
      await commands.ok(`topics create ${topic} -p ${wanted.length} -r ${wanted[0]!.length} ${flags}`.trim())
      await place(topic, wanted)
    },
    async fill(topic: string, batches = 10, bytes = BATCH_BYTES) {
      const records = (await partitions(topic)).map(({ partition }) => ({ partition, value: 'x'.repeat(bytes) }))
      for (let at = 0; at < batches; at++) await kafka.produce(topic, records)
    },
    throttles: () => throttlesOf(client),
  }
}

/** All dynamic throttles of the cluster, as sorted lines. */
async function throttlesOf(client: Client): Promise<string[]> {
  const nodes = (await client.metadata([])).brokers.map(({ nodeId }) => String(nodeId))
  const found = await Promise.all([
    readOptions(client, 'cluster', [''], RATE_OPTIONS),
    readOptions(client, 'topic', await topicNames(client), LIST_OPTIONS),
    ...nodes.map(id => readOptions(client, 'node', [id], RATE_OPTIONS)),
  ])
  const resources = found.flatMap(one => [...one])
  return resources.flatMap(([name, { own }]) => [...own].map(([key, value]) => `${name} ${key}=${value}`)).sort()
}

/** A plan that brings all partitions of a topic to these nodes. */
export function towards(topic: string, to: readonly number[], directory: string | null = null): MakePlan {
  return ({ partitions }) => ({
    blockers: [],
    moves: partitions
      .filter(one => one.topic === topic && !one.isMoving)
      .filter(one => one.replicas.join() !== to.join() || (directory !== null && one.directories[0] !== directory))
      .map(({ partition, bytes, replicas: from }) => {
        return { topic, partition, bytes, from, to, directories: to.map((_, at) => (at === 0 ? directory : null)) }
      }),
  })
}

/** Passes each request of the client through `around`. */
export function intercept(client: Client, around: (api: string, send: () => Promise<unknown>) => Promise<unknown>) {
  for (const method of ['toAny', 'toBroker', 'toController'] as const) {
    const send = client[method].bind(client) as (...args: unknown[]) => Promise<unknown>
    const at = method === 'toAny' ? 0 : 1
    const wrapped = (...args: unknown[]) => around((args[at] as { name: string }).name, () => send(...args))
    Object.assign(client, { [method]: wrapped })
  }
  return client
}
