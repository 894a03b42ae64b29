import { ErrorCode } from '#protocol/errors.js'
import {
  DescribeLogDirs,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
} from '#protocol/messages/describe-log-dirs.js'
import { DIRECTORY_HEALTH_TAG, TIER_TAG } from '#protocol/ottla/log-dir-tags.js'
import { OPEN_DIRECTORIES_TAG, OPEN_QUESTION_TAG, type OpenDirectory } from '#protocol/ottla/open-directories-tag.js'
import { ANSWER_TAG, QUESTION_TAG } from '#protocol/ottla/peer-tag.js'
import { joinTags } from '#protocol/ottla/private-tag.js'
import { PROBE_ANSWER_TAG, PROBE_TAG } from '#protocol/ottla/probe-tag.js'
import {
  GUESSES_TAG,
  type Guess,
  SCRUB_REQUEST_TAG,
  SCRUB_STATUS_TAG,
  type ScrubRequest,
} from '#protocol/ottla/scrub-tag.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogError } from '#storage/log-error.js'
import { entryOf } from '../base/lists.js'
import type { DirectoryWatches } from '../health/directory-watches.js'
import type { HandOver } from '../health/hand-over.js'
import type { PeerWatch } from '../health/peer-watch.js'
import type { Repairs } from '../repair/repairs.js'
import type { Partition } from '../replication/partition/partition.js'
import type { ReplicaManager } from '../replication/replica-manager.js'
import { errorCodeOf } from '../replication/replication-error.js'
import type { AuditServices } from '../request/audit/request-audit.js'
import { handler, requireCluster } from '../request/handler.js'
import type { RequestContext } from '../request/request-context.js'
import { pauseUntil } from '../runtime/pause.js'
import type { Clock, Millis } from '../runtime/ports.js'
import type { Permissions } from '../security/acl/authorizer.js'
import type { Tier } from '../tiered/tier.js'
import { summarizeFailure, summarizeSetAside, summarizeUncleanable } from './support/log-dir-summaries.js'
import type { OpenDirectoryServices } from './support/open-directories.js'

export interface DescribeLogDirsServices extends AuditServices, OpenDirectoryServices {
  readonly replicas: ReplicaManager
  readonly watches?: Pick<DirectoryWatches, 'stateOf'>
  readonly additions: { readonly repairs: Repairs; readonly handOver?: HandOver; readonly peerWatch?: PeerWatch }
  readonly tier?: () => Tier | null
  /** All log directories, including the directory of the metadata log. */
  readonly allDirectories?: readonly LogDirectory[]
  readonly clock: Clock
}

/** How long to wait for a fresh measurement of free disk space before responding with the previous one. */
const MEASURING_MS_MAX: Millis = 500

type DescribedPartition = DescribeLogDirsResponse['results'][number]['topics'][number]['partitions'][number]

/**
 * DescribeLogDirs 1-5.
 * Behaviour: returns the log directories of this broker by absolute path, with all replicas or the requested ones. A
 *            future replica (see AlterReplicaLogDirs) is marked. KAFKA_STORAGE_ERROR for an offline directory.
 *            On request, tagged fields (not in Kafka) report slow, stalled, failed or open directories, uncleanable
 *            logs, records that were set aside for export, and the remote size and upload lag of each tiered partition
 *            that this broker leads. A request with the tagged field of a scrub (scrub-tag.ts) or of another broker's
 *            question (peer-tag.ts, probe-tag.ts) gets only the answer to that field.
 * Needs:     DESCRIBE on the cluster; ALTER to start a scrub or give up records; CLUSTER_ACTION for a broker's
 *            question; READ on the topic to see the records that a guess would change.
 * Versions:  2 flexible, 3 top-level error code, 4 total and usable bytes, 5 cordoned directories.
 */
export const describeLogDirs = handler(
  DescribeLogDirs,
  (services: DescribeLogDirsServices, request, context, permissions) => {
    const { replicas, watches, clock } = services
    const { repairs, peerWatch } = services.additions
    const probe = PROBE_TAG.read(request)
    if (probe !== null && peerWatch !== undefined) {
      requireCluster(permissions, DescribeLogDirs, 'CLUSTER_ACTION')
      return { results: [], ...PROBE_ANSWER_TAG.write(peerWatch.answer(probe)) }
    }
    const question = QUESTION_TAG.read(request)
    if (question !== null) {
      requireCluster(permissions, DescribeLogDirs, 'CLUSTER_ACTION')
      return Promise.resolve(repairs.answer(question)).then(answer => ({
        results: [],
        ...ANSWER_TAG.write(answer),
      }))
    }
    const scrub = SCRUB_REQUEST_TAG.read(request)
    const chosen = GUESSES_TAG.read(request)?.guesses ?? []
    if (scrub !== null && scrub.action !== 'status') performAudited(services, scrub, chosen, context, permissions)
    else requireCluster(permissions, DescribeLogDirs, 'DESCRIBE')
    if (scrub !== null) {
      const mayRead = scrub.topic !== null && permissions.allowsQuietly('READ', 'TOPIC', scrub.topic)
      const guesses = repairs.guessesFor(scrub).map(({ id, changes }) => ({ id, changes: mayRead ? changes : [] }))
      const offer = guesses.length === 0 ? {} : GUESSES_TAG.write({ guesses })
      return { results: [], ...joinTags(SCRUB_STATUS_TAG.write(repairs.status()), offer) }
    }

    const working = replicas.directories.filter(one => one.offline === null && watches?.stateOf(one) !== 'stalled')
    const measuring: Promise<unknown>[] = working.flatMap(({ io }) => io.measureSpace() ?? [])
    // The doctor asks this question, and then asks for the known damage.
    if (OPEN_QUESTION_TAG.isIn(request)) measuring.push(...working.map(one => repairs.scrubber.checkActiveFiles(one)))
    const open = OPEN_QUESTION_TAG.isIn(request) ? services.openDirectories?.find() : undefined
    if (measuring.length === 0 && open === undefined) return buildResponse(services, request)
    const measured = pauseUntil(clock, clock.now() + MEASURING_MS_MAX, Promise.all(measuring))
    return Promise.all([open, measured]).then(([directories]) => buildResponse(services, request, directories))
  },
)

/** Starts a scrub, gives up records or applies guesses, and writes the outcome to the audit log. Throws ApiError. */
function performAudited(
  { replicas, additions, audit }: DescribeLogDirsServices,
  scrub: ScrubRequest,
  chosen: readonly Guess[],
  context: RequestContext,
  permissions: Permissions,
): void {
  let errorCode: ErrorCode = ErrorCode.NONE
  try {
    requireCluster(permissions, DescribeLogDirs, 'ALTER')
    additions.repairs.perform(scrub, chosen)
  } catch (error) {
    errorCode = errorCodeOf(error)
    throw error
  } finally {
    const { action, topic, partition, ranges, unreachable } = scrub
    const object = topic === null ? `broker ${replicas.nodeId}` : `topic ${topic}`
    const details = [
      ...ranges.map(({ fromOffset, toOffset }) => `partition ${partition} offsets ${fromOffset} to ${toOffset - 1}`),
      ...chosen.map(({ id }) => `partition ${partition} flip ${id}`),
      ...unreachable.map(nodeId => `ignore unreachable broker ${nodeId}`),
    ]
    audit?.writeTagged(
      ['give-up', 'guess'].includes(action) ? 'GiveUpDamaged' : 'Scrub',
      [{ object, details, errorCode }],
      context,
    )
  }
}

function buildResponse(
  { replicas, additions, tier, watches, allDirectories = [] }: DescribeLogDirsServices,
  request: DescribeLogDirsRequest,
  open: OpenDirectory[] = [],
) {
  const isWanted = createFilter(request.topics)
  const results = replicas.directories.map(directory => {
    const result = describe(replicas, directory, isWanted, TIER_TAG.isIn(request) ? tier?.() : null)
    if (!DIRECTORY_HEALTH_TAG.isIn(request)) return result
    // A damaged replica says nothing about the speed of its disk, and the scrub status reports it.
    const handedOver = additions.handOver?.countIn(directory, false) ?? 0
    const health = watches ? DIRECTORY_HEALTH_TAG.write({ state: watches.stateOf(directory), handedOver }) : {}
    const uncleanable = summarizeUncleanable(replicas.cleaner.uncleanableIn(directory))
    return { ...result, ...joinTags(health, uncleanable, summarizeFailure(directory)) }
  })
  const setAside = DIRECTORY_HEALTH_TAG.isIn(request) ? summarizeSetAside(allDirectories) : {}
  return { results, ...joinTags(setAside, open.length === 0 ? {} : OPEN_DIRECTORIES_TAG.write({ directories: open })) }
}

type Filter = (topic: string, partition: number) => boolean

function createFilter(topics: DescribeLogDirsRequest['topics']): Filter {
  if (topics === null) return () => true
  const wanted = new Map<string, Set<number>>()
  for (const { topic, partitions } of topics) {
    const known = entryOf(wanted, topic, () => new Set())
    for (const partition of partitions) known.add(partition)
  }
  return (topic, partition) => wanted.get(topic)?.has(partition) === true
}

function describe(replicas: ReplicaManager, directory: LogDirectory, isWanted: Filter, tier: Tier | null | undefined) {
  const offline = { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, logDir: directory.absolutePath, topics: [] }
  if (directory.offline !== null) return offline
  try {
    const topics = new Map<string, DescribedPartition[]>()
    for (const log of directory.logs()) add(topics, replicas, log, false, isWanted, tier)
    for (const log of directory.futureLogs()) add(topics, replicas, log, true, isWanted, null)
    return {
      errorCode: ErrorCode.NONE,
      logDir: directory.absolutePath,
      topics: [...topics].map(([name, partitions]) => ({
        name,
        partitions: partitions.sort((a, b) => a.partitionIndex - b.partitionIndex),
      })),
      ...directory.space(),
      isCordoned: replicas.placement.isCordoned(directory),
    }
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    return offline
  }
}

function add(
  topics: Map<string, DescribedPartition[]>,
  replicas: ReplicaManager,
  log: PartitionLog,
  isFutureKey: boolean,
  isWanted: Filter,
  tier: Tier | null | undefined,
): void {
  if (!isWanted(log.topic, log.partition)) return
  const partitions = entryOf(topics, log.topic, () => [])
  const replica = replicas.topics.byName(log.topic)?.hosted[log.partition]
  const status = replica && tier?.statusOf(replica)
  partitions.push({
    partitionIndex: log.partition,
    partitionSize: log.size,
    offsetLag: offsetLagOf(replica, log, isFutureKey),
    isFutureKey,
    ...(status && TIER_TAG.write(status)),
  })
}

/** A log's lag behind the high watermark, or -1 if offline. A future log is measured against the current log. */
function offsetLagOf(replica: Partition | undefined, { logEndOffset }: PartitionLog, isFutureKey: boolean): number {
  if (replica === undefined || replica.isOffline) return -1
  return isFutureKey ? replica.log.logEndOffset - logEndOffset : Math.max(0, replica.highWatermark - logEndOffset)
}
