import { type ClusterImage, type MetadataImage, NO_LEADER, type TopicsImage } from '../metadata/image.js'
import type { MetadataRecord, MetadataRecordValues } from '../metadata/record.js'
import { LeaderRecovery } from '../metadata/state/partition-state.js'
import { named } from '../runtime/text.js'
import { isActiveBroker } from './cluster-view.js'

/** A line for the log of the active controller. */
export interface Notable {
  readonly level: 'debug' | 'info' | 'warn'
  readonly message: string
  readonly brokerId?: number
  readonly brokerEpoch?: number
  /** The number of affected partitions. `names` lists the first few, such as 'orders-0'. */
  readonly partitions?: number
  readonly names?: readonly string[]
}

type Change = MetadataRecordValues['PartitionChangeRecord']
type PartitionProblem = 'leaderless' | 'last leader' | 'unclean'

const PROBLEM_MESSAGES: Readonly<Record<PartitionProblem, string>> = {
  leaderless: 'partitions are offline: they have no leader',
  'last leader':
    'elected the last known leader: it lacks records only if it lost unsynced writes or its files were changed',
  unclean: 'unclean leader election: records may be lost',
}

/**
 * Builds log messages for one append: broker state changes, offline partitions and unclean elections. `image` is the
 * metadata before these records.
 */
export function notableIn(
  records: readonly MetadataRecord[],
  image: Pick<MetadataImage, 'topics' | 'cluster'>,
): readonly Notable[] {
  const { topics, cluster } = image
  const notable: Notable[] = []
  const byProblem: Record<PartitionProblem, string[]> = { leaderless: [], 'last leader': [], unclean: [] }
  for (const record of records) {
    if (record.type === 'PartitionChangeRecord') {
      const problem = classifyChange(record.value, topics)
      if (problem !== null) byProblem[problem].push(nameOf(record.value, topics))
    } else {
      const found = ofBroker(record)
      if (found !== null) notable.push(found)
    }
  }
  for (const [problem, names] of Object.entries(byProblem)) {
    if (names.length === 0) continue
    const level = problem === 'leaderless' && stopsWholeCluster(records, cluster) ? 'debug' : 'warn'
    notable.push({
      level,
      message: PROBLEM_MESSAGES[problem as PartitionProblem],
      partitions: names.length,
      names: named(names),
    })
  }
  return notable
}

/**
 * Whether the records stop the last running broker on request, or restart the only broker. All partitions must then go
 * offline. The other brokers may be merely fenced, because one that leads nothing stops without a controlled shutdown.
 */
function stopsWholeCluster(records: readonly MetadataRecord[], cluster: ClusterImage): boolean {
  return records.some(({ type, value }) => {
    if (type === 'RegisterBrokerRecord') return cluster.brokers.size === 1
    if (type !== 'BrokerRegistrationChangeRecord' || value.inControlledShutdown !== 1) return false
    return [...cluster.brokers.keys()].every(id => id === value.brokerId || !isActiveBroker(cluster, id))
  })
}

function classifyChange(change: Change, topics: TopicsImage): PartitionProblem | null {
  const { topicId, partitionId, leader, leaderRecoveryState, directories } = change
  if (leaderRecoveryState !== LeaderRecovery.RECOVERING) return leader === NO_LEADER ? 'leaderless' : null
  // Distinguish the return of the last known leader (KIP-966) from other unclean elections.
  const lastKnown = topics.partitionById(topicId, partitionId)?.lastKnownElr ?? []
  return lastKnown.length === 1 && lastKnown[0] === leader && directories === null ? 'last leader' : 'unclean'
}

function nameOf({ topicId, partitionId }: Change, topics: TopicsImage): string {
  return `${topics.byId(topicId)?.name ?? topicId}-${partitionId}`
}

function ofBroker(record: MetadataRecord): Notable | null {
  switch (record.type) {
    case 'RegisterBrokerRecord': {
      const { brokerId, brokerEpoch } = record.value
      return { level: 'debug', message: `broker ${brokerId} is registered`, brokerId, brokerEpoch }
    }
    case 'UnregisterBrokerRecord': {
      const { brokerId, brokerEpoch } = record.value
      return { level: 'info', message: `broker ${brokerId} is no longer registered`, brokerId, brokerEpoch }
    }
    case 'BrokerRegistrationChangeRecord': {
      const { brokerId, brokerEpoch, fenced, inControlledShutdown, logDirs } = record.value
      const what = [
        ...(fenced === 1 ? ['is fenced'] : []),
        ...(fenced === -1 ? ['is unfenced'] : []),
        ...(inControlledShutdown === 1 ? ['starts controlled shutdown'] : []),
        ...(logDirs.length > 0 ? ['has failed log directories'] : []),
      ]
      if (what.length === 0) return null
      const level = fenced === 1 || logDirs.length > 0 ? 'info' : 'debug'
      return { level, message: `broker ${brokerId} ${what.join(', ')}`, brokerId, brokerEpoch }
    }
    default:
      return null
  }
}
