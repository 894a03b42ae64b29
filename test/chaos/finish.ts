import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { INPUT_TOPIC } from '../sim/plan.js'
import { SeededRandom } from '../support/random.js'
import type { ClusterClient } from './cluster-client.js'
import { readCommitted } from './committed-reader.js'
import { Committer } from './committer.js'
import { type ChaosEvent, type CommittedRecords, WHOLE_READER } from './history.js'
import { INPUT_PARTITIONS } from './pipeline.js'
import { endOffset, readWhole } from './readers.js'
import { GROUPS, PROCESSING, TOPICS } from './workload.js'

const TOPIC_RESOURCE = 2
const MADE = /-made-\d+$/

export interface Replicas {
  readonly client: ClusterClient
  /** The nodes that must have a partition. */
  readonly holders: (topic: string, partition: number) => readonly { readonly id: number; readonly address: string }[]
}

/** Adds the records of a topic to the history, as every replica returns them. */
export async function readTopic(
  { client, holders }: Replicas,
  topic: string,
  partitions: number,
  say: (event: ChaosEvent) => void,
): Promise<void> {
  for (let p = 0; p < partitions; p++) {
    const end = await endOffset(client, topic, p)
    const reads = holders(topic, p).map(({ id, address }) =>
      readWhole(address, `${WHOLE_READER}-${id}`, topic, p, end, say),
    )
    await Promise.all(reads)
  }
}

/** Adds the final state to the history. The cluster must be complete, and nobody may write. */
export async function readAll(scene: Replicas, say: (event: ChaosEvent) => void): Promise<void> {
  for (const [topic, partitions] of TOPICS) await readTopic(scene, topic, partitions, say)
  const { addresses } = scene.client
  for (const [group, topic, partitions] of GROUPS) {
    const committer = new Committer(`${group}`, topic, addresses, new SeededRandom(0), say, 'end-')
    for (let p = 0; p < partitions; p++) await committer.fetchAtLast(topic, p)
    committer.close()
  }
  for (const [group, topic, partitions] of PROCESSING) await readProcessed(scene, group, topic, partitions, say)
  await readMetadata(scene, say)
}

/** Adds what a group has processed, and its output. Abandoned transactions must time out first. */
async function readProcessed(
  { client }: Replicas,
  group: string,
  topic: string,
  partitions: number,
  say: (event: ChaosEvent) => void,
): Promise<void> {
  // The positions were committed in transactions, so the history has no events for them.
  const committer = new Committer(group, INPUT_TOPIC, client.addresses, new SeededRandom(0), () => {})
  const inputs: Record<string, CommittedRecords[string]> = {}
  for (let p = 0; p < INPUT_PARTITIONS; p++) {
    const position = await committer.fetchAtLast(INPUT_TOPIC, p)
    inputs[`${INPUT_TOPIC}-${p}`] = await readCommitted(client, INPUT_TOPIC, p, position)
  }
  committer.close()
  const outputs: Record<string, CommittedRecords[string]> = {}
  for (let p = 0; p < partitions; p++) {
    outputs[`${topic}-${p}`] = await readCommitted(client, topic, p, await endOffset(client, topic, p))
  }
  say({ e: 'processed', group, inputs, outputs })
}

async function readMetadata(scene: Replicas, say: (event: ChaosEvent) => void): Promise<void> {
  const { topics } = await scene.client.until('all topics', 30_000, () => scene.client.refresh())
  const found = topics.map(({ name, partitions }) => [name ?? '', partitions.length] as const)
  say({ e: 'topics', topics: Object.fromEntries(found) })
  const resources = found
    .filter(([name]) => MADE.test(name))
    .map(([resourceName]) => ({ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: ['retention.ms'] }))
  if (resources.length === 0) return
  const request = { resources, includeSynonyms: false, includeDocumentation: false }
  const answer = await scene.client.until('options', 30_000, () => scene.client.ask(DescribeConfigs, 4, request))
  for (const { resourceName, configs } of answer.results) {
    for (const { name, value } of configs) say({ e: 'config', topic: resourceName, name, value: value ?? '' })
  }
}
