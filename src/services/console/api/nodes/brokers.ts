import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { allFinished } from '../../../../base/concurrency.js'
import { groupBy } from '../../../../base/lists.js'
import {
  DEMOTION_REQUEST,
  describedDemotion,
  prevailingDemotion,
  readLogDirs,
  summarizeBrokers,
  summarizeLogDir,
} from '../../../../kafka-client/admin/brokers.js'
import { isElectable } from '../../../../kafka-client/admin/elections.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { hasCode } from '../../../../kafka-client/failure.js'
import { findTopics, type PartitionInfo } from '../../../../kafka-client/partitions.js'
import { describeEvidence } from '../../../../metadata/demotion.js'
import { addressText } from '../../../../runtime/host-addresses.js'
import type { BrokerListing, BrokerRow } from './types.js'

export async function brokerListing(client: Client): Promise<BrokerListing> {
  const survey = new Survey(client)
  const partitions = await readPartitions(client, null)
  const registered = await registeredBrokers(client)
  const lagging = partitions.flatMap(({ replicas, isr }) => replicas.filter(id => !isr.includes(id)))
  const outOfSync = groupBy(lagging, id => id)
  const rows = summarizeBrokers(await client.metadata([]), partitions, [...registered.keys()])
  const listed = rows.filter(({ state }) => state !== 'down')
  const responses = await allFinished(listed.map(({ broker }) => survey.ask(broker, DescribeConfigs, DEMOTION_REQUEST)))
  const demotion = prevailingDemotion(responses.filter(response => response !== null).map(describedDemotion))
  const brokers = await allFinished(
    rows.map(async (row): Promise<BrokerRow> => {
      const demotedBecause = demotion?.brokerId === row.broker ? describeEvidence(demotion).join('; ') : null
      const known = { ...row, demotedBecause, outOfSync: outOfSync.get(row.broker)?.length ?? 0, disks: null }
      if (row.state === 'down') {
        const fenced = registered.get(row.broker)
        if (fenced === undefined) return { ...known, state: 'down' }
        return { ...known, state: 'fenced', address: addressText(fenced), rack: fenced.rack }
      }
      const logDirs = await readLogDirs(survey, row.broker, null)
      const disks = logDirs?.map(one => ({
        ...summarizeLogDir(one),
        isCordoned: one.isCordoned,
        totalBytes: one.totalBytes < 0 ? null : one.totalBytes,
      }))
      return { ...known, state: survey.isSilent(row.broker) ? 'unreachable' : 'up', disks: disks ?? null }
    }),
  )
  const electable = partitions.filter(one => isElectable(one) && one.replicas[0] !== demotion?.brokerId).length
  return { brokers, electable, gaps: survey.gaps }
}

/** Lists the partitions of the topics, or of all topics if `topics` is null. */
export async function readPartitions(client: Client, topics: readonly string[] | null): Promise<PartitionInfo[]> {
  return (await findTopics(client, topics)).flatMap(({ partitions }) => partitions)
}

/** The registered brokers by id. Kafka before 4.0 leaves out the fenced ones. */
async function registeredBrokers(client: Client) {
  const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }
  const response = await client.toAny(DescribeCluster, request).catch(error => {
    if (!hasCode(error, ErrorCode.UNSUPPORTED_VERSION)) throw error
    return null
  })
  return new Map(response?.brokers.map(broker => [broker.brokerId, broker]))
}
