import type { ConfigMap } from '../../config/layers.js'
import { REMOTE_METADATA_TOPIC, REMOTE_METADATA_WARNING } from '../../config/tiering/tiering-settings.js'
import { parseRetentionLimit, topicValues } from '../../kafka-client/admin/configs.js'
import { leaderLogs } from '../../kafka-client/admin/leader-logs.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import { type TopicTiering, tieredTopics } from '../../kafka-client/admin/tier-options.js'
import { surveyTiers } from '../../kafka-client/admin/tiers.js'
import type { Client } from '../../kafka-client/client.js'
import { EARLIEST, LATEST } from '../../kafka-client/offsets.js'
import { findTopics, nameOf, type Topic } from '../../kafka-client/partitions.js'
import { abridged, counted } from '../../runtime/text.js'
import { limit } from './claims.js'
import { type Examined, type Finding, newWarning } from './finding.js'
import { remoteReadFindings } from './remote-reads.js'
import { localRetentionFindings, type TieredPartition, uploadFindings } from './uploads.js'

const ENABLE = 'remote.log.storage.system.enable'
const METADATA_REPLICAS = 3
const METADATA_OPTIONS = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }

export function isTieringOff(brokers: ReadonlyMap<number, ConfigMap>): boolean {
  return brokers.size > 0 && [...brokers.values()].every(options => options.get(ENABLE) !== 'true')
}

/** Checks tiered storage. `brokers` has the readable options of the brokers, by node id. */
export async function examineTiering(
  client: Client,
  brokers: ReadonlyMap<number, ConfigMap>,
  scope: string,
): Promise<Examined> {
  const without = [...brokers].filter(([, options]) => options.get(ENABLE) !== 'true').map(([id]) => id)
  const topics = await findTopics(client, null)
  const tiered = await tieredTopics(client, topics)
  const partitions = await readPartitions(client, topics, tiered)
  const metadata = topics.find(({ name }) => name === REMOTE_METADATA_TOPIC)
  const findings = [
    ...(without.length > 0 ? [storeMissing(without)] : []),
    ...(await remoteReadFindings(client, partitions)),
    ...uploadFindings(partitions),
    ...localRetentionFindings(partitions),
    ...(metadata === undefined ? [] : await metadataFindings(client, metadata)),
  ]
  const hasRemote = partitions.some(({ offsets }) => offsets !== null && offsets.start < offsets.localStart)
  const notes = hasRemote ? limit('read', 'the object store is only sampled') : []
  return { detail: counted(tiered.size, 'tiered topic') + scope, findings, notes }
}

async function readPartitions(
  client: Client,
  topics: readonly Topic[],
  tiered: ReadonlyMap<string, TopicTiering>,
): Promise<TieredPartition[]> {
  const survey = new Survey(client, client.timeoutMs)
  const all = topics.flatMap(({ name, partitions }) => (tiered.has(name) ? partitions : []))
  const starts = await survey.offsets(all, EARLIEST)
  const logs = await leaderLogs(survey, all)
  const tiers = await surveyTiers(survey, all, logs)
  const ends = await survey.offsets(all, LATEST)
  return all.map(partition => {
    const name = nameOf(partition)
    const [start, end] = [starts.get(name), ends.get(name)]
    const { localStart, uploadedEnd } = tiers.get(name)!
    const isKnown = start !== undefined && end !== undefined && localStart !== null && uploadedEnd !== null
    const offsets = isKnown ? { start, localStart, uploadedEnd, end } : null
    return { ...partition, tiering: tiered.get(partition.topic)!, log: logs.get(name) ?? null, offsets }
  })
}

function storeMissing(brokers: readonly number[]): Finding {
  return newWarning('store-missing', {
    problem: `Only some brokers have tiered storage. These can neither upload nor read remote records: ${abridged(brokers)}.`,
    fix: 'Give them the object store of the others (in Ottla: remote.log.storage.url), set this, and restart them:',
    settings: { [ENABLE]: 'true' },
  })
}

async function metadataFindings(client: Client, topic: Topic): Promise<Finding[]> {
  const findings: Finding[] = []
  const warn = (problem: string, fix: string, command: string) =>
    findings.push(
      newWarning('remote-metadata', {
        problem: `${REMOTE_METADATA_WARNING} ${problem}`,
        fix,
        commands: [command],
      }),
    )
  const wanted = Math.min(METADATA_REPLICAS, (await client.metadata([])).brokers.length)
  const fewest = topic.partitions.reduce((least, { replicas }) => Math.min(least, replicas.length), wanted)
  if (fewest < wanted) {
    const command = `ottla topics alter ${topic.name} --replication-factor ${wanted}`
    warn(`It has only ${counted(fewest, 'replica')}.`, 'Add replicas:', command)
  }
  const values = (await topicValues(client, [topic], Object.keys(METADATA_OPTIONS))).get(topic.name) ?? []
  const harmful = [...values].filter(([name, value]) =>
    name === 'cleanup.policy' ? value?.includes('compact') : parseRetentionLimit(value) !== null,
  )
  if (harmful.length > 0) {
    const safe = Object.entries(METADATA_OPTIONS).filter(([name]) => harmful.some(([other]) => other === name))
    const command = `ottla configs set --topic ${topic.name} ${safe.map(pair => pair.join('=')).join(' ')}`
    warn(`It has ${harmful.map(pair => pair.join('=')).join(' and ')}.`, 'Let it keep all records:', command)
  }
  return findings
}
