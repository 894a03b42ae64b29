import { sortedBy, sum } from '../../../../base/lists.js'
import { totalOfTiers } from '../../../../kafka-client/admin/tiers.js'
import { shellWord } from '../../../../kafka-client/failure.js'
import { addressText } from '../../../../runtime/host-addresses.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import type { Millis } from '../../../../runtime/ports.js'
import { causeWithFlags } from '../../../../tools/doctor/causes.js'
import { examine } from '../../../../tools/doctor/examine.js'
import { listRunbooks } from '../../../../tools/doctor/runbooks.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import { expectOnCluster } from '../permissions.js'
import { sharedByPages } from '../shared-reading.js'
import { knownTotal } from '../topics/activity.js'
import type { TopicGroup } from '../topics/types.js'
import { watchesOf } from '../topics/watches.js'
import type { Overview, Report } from './types.js'

const EXAMINATION_MS: Millis = 30_000
const RANKED_MAX = 5

export const healthRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/health', sharedByPages(runDoctor)),
  route('GET', '/api/overview', (_request, context) => readOverview(context)),
]

/** Runs the checks of `ottla doctor` with the connection and the permissions of the user. */
async function runDoctor({ settings, signal }: ConsoleContext): Promise<Report> {
  const client = {
    ...settings,
    signal,
    options: new Map(),
    // Skip DNS here. `settings.network` needs the host name to recognize connections to this node.
    resolve: async (host: string) => [host],
    wallTime,
  }
  const report = await examine(settings.bootstrap, client, EXAMINATION_MS)
  const flags = ['-b', shellWord(settings.bootstrap.map(addressText).join(','))]
  const causes = report.causes.map(cause => causeWithFlags(cause, flags))
  const runbooks = Object.entries(listRunbooks()).filter(([path]) => causes.some(({ runbook }) => runbook === path))
  return { ...report, causes, runbooks: Object.fromEntries(runbooks) }
}

async function readOverview(context: ConsoleContext): Promise<Overview> {
  const isRestricted = expectOnCluster(context.client, 'Seeing everything', 'Alter').then(
    () => false,
    () => true,
  )
  const activity = await watchesOf(context).read(null)
  const { topics, rows, groups, backups, mirrors, history, gaps, hasSilentBroker = false } = activity
  const own = rows.filter(({ isInternal }) => !isInternal)
  const partitions = topics.flatMap(topic => (topic.isInternal ? [] : topic.partitions))
  const used = own.filter(({ messages, bytes, rate }) => (messages ?? bytes ?? 0) > 0 || (rate ?? 0) > 0)
  const largestFirst = sortedBy(used, ({ bytes }) => -(bytes ?? 0))
  const backlogOf = (one: TopicGroup) => (one.lag ?? one.lagAtLeast ?? 0) + (one.uncommitted?.messages ?? 0)
  const lagging = groups.filter(one => backlogOf(one) > 0)
  const tiered = own.flatMap(({ tiers }) => tiers ?? [])
  return {
    brokers: (await context.client.metadata([])).brokers.length,
    hasSilentBroker,
    isRestricted: await isRestricted,
    topics: own.length,
    partitions: partitions.length,
    internalPartitions: sum(topics.map(topic => (topic.isInternal ? topic.partitions.length : 0))),
    unhealthyPartitions: partitions.filter(({ health }) => health !== 'ok').length,
    groups: groups.length,
    bytes: knownTotal(partitions.map(({ bytes }) => bytes)),
    history,
    busiestTopics: sortedBy(largestFirst, ({ rate }) => -(rate ?? 0)).slice(0, RANKED_MAX),
    slowestGroups: sortedBy(lagging, one => -backlogOf(one)).slice(0, RANKED_MAX),
    tiers: tiered.length === 0 ? null : { ...totalOfTiers(tiered), topics: tiered.length },
    backups,
    mirrors,
    gaps,
  }
}
