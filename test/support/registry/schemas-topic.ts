import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Broker } from '#src/broker/create-broker.js'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import type { SchemaRecord } from '#src/serde/registry/stored/records.js'
import type { WritePlan } from '#src/services/registry/store/log.js'
import { type RegistryBroker, SchemasTopic } from '#src/services/registry/store/schemas-topic.js'
import { TopicLog } from '#src/services/registry/store/topic-log.js'
import type { EmbeddedNode } from '#src/testing/embedded-node.js'
import { type StartClusterOptions, startCluster } from '#src/testing/start-cluster.js'
import { keepingLogger } from '../quiet-logger.js'
import { until } from '../wait.js'

export function schemaRecord(subject: string, id: number, schema = `"${subject}"`, version = 1): SchemaRecord {
  return { type: 'SCHEMA', subject, version, value: { id, schemaType: 'AVRO', references: [], schema, deleted: false } }
}

/** Takes the next id and version. It is not idempotent, so a write that is applied twice shows. */
export function add(subject: string, schema?: string): (state: RegistryState) => WritePlan<number> {
  return state => {
    const id = state.idMax('.') + 1
    return { records: [schemaRecord(subject, id, schema, state.versionsOf(subject).length + 1)], result: id }
  }
}

export function remove(subject: string): () => WritePlan<null> {
  return () => ({ records: [{ type: 'SCHEMA', subject, version: 1, value: null }], result: null })
}

export async function openLog(t: TestContext, broker: RegistryBroker): Promise<TopicLog<RegistryState>> {
  const log = new TopicLog(broker, () => new RegistryState())
  t.after(() => log.close())
  await log.ready
  return log
}

/** Nodes that end with the test; one by default. */
export async function startNodes(t: TestContext, options: StartClusterOptions = {}) {
  const cluster = await startCluster({ brokers: 1, keepAlive: true, logger: keepingLogger(), ...options })
  t.after(() => {
    for (const node of cluster.nodes) node.kill()
    return cluster.close()
  })
  const nodes = cluster.nodes as readonly EmbeddedNode[]
  return { cluster, nodes, broker: nodes[0]!.running! }
}

/** The broker, with its requests passing through `around`. */
export function intercepted(
  broker: Broker,
  around: (api: string, send: () => Promise<unknown>) => Promise<unknown>,
): RegistryBroker {
  return {
    ...broker,
    call: (nodeId, api, request) => around(api.name, () => broker.call(nodeId, api, request)) as never,
  }
}

/** Appends keys and values as another registry would. */
export async function appendForeign(broker: Broker, ...texts: (readonly [string, string])[]): Promise<void> {
  const topic = new SchemasTopic(broker)
  const records = texts.map(([key, value]) => ({
    timestamp: Date.now(),
    key: Buffer.from(key),
    value: Buffer.from(value),
  }))
  const end = (await topic.offset(topic.leader!, 'end')) + records.length
  await topic.append(topic.leader!, buildBatch({ records }))
  await until(
    () => topic.offset(topic.leader!, 'end'),
    offset => offset >= end,
  )
}

export async function alterTopic(broker: Broker, resourceName: string, options: Record<string, string>): Promise<void> {
  const configs = Object.entries(options).map(([name, value]) => ({ name, value, configOperation: 0 }))
  const { responses } = await broker.callController(IncrementalAlterConfigs, {
    validateOnly: false,
    resources: [{ resourceType: 2, resourceName, configs }],
  })
  assert.equal(responses[0]!.errorCode, 0, responses[0]!.errorMessage ?? '')
  await broker.catchUp()
}
