/** The subcommands of `ottla cluster`. */

import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { groupBy, sortedBy, sum } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { summarizeBrokers, summarizeLogDir } from '../../kafka-client/admin/brokers.js'
import { topicConfigs } from '../../kafka-client/admin/configs.js'
import { endpointText } from '../../kafka-client/admin/controllers.js'
import { describeQuorum } from '../../kafka-client/admin/quorum.js'
import { moving, withCopiedBytes } from '../../kafka-client/admin/reassignments.js'
import { registeredBrokers } from '../../kafka-client/admin/registrations.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import { HEALTHS, healthOf, worstHealth } from '../../kafka-client/admin/topics.js'
import { checked } from '../../kafka-client/failure.js'
import { findTopics, getTopics } from '../../kafka-client/partitions.js'
import { nodesText } from '../../runtime/text.js'
import type { AdminSession } from './session.js'
import { type Columns, counted, sizeText, table } from './table.js'

const POLL_MS = 500

export async function describe(session: AdminSession): Promise<void> {
  const { client } = session
  const metadata = await client.metadata([])
  const topics = await findTopics(client, null)
  const configs = await topicConfigs(client, topics, ['min.insync.replicas'])
  const all = topics.flatMap(topic => topic.partitions)
  const healths = groupBy(all, partition => healthOf(partition, configs))
  const registered = (await registeredBrokers(client)).map(({ brokerId }) => brokerId)
  const brokers = summarizeBrokers(metadata, all, registered)
  const down = brokers.filter(({ state }) => state === 'down').map(({ broker }) => broker)
  const health = worstHealth([...healths.keys()])
  const partitions = Object.fromEntries(HEALTHS.map(one => [one, healths.get(one)?.length ?? 0]))
  const problems = HEALTHS.filter(one => one !== 'ok' && healths.has(one)).map(one => `${partitions[one]} ${one}`)
  const verdict = problems.join(', ') || (down.length > 0 ? `no broker runs on ${nodesText(down)}` : 'all healthy')
  await session.show({ id: metadata.clusterId, health, topics: topics.length, partitions, brokers }, [
    `Cluster ${metadata.clusterId}`,
    `${counted(topics.length, 'topic')}, ${counted(all.length, 'partition')}: ${verdict}`,
    ...table(brokers, {
      BROKER: 'broker',
      STATE: 'state',
      LEADERS: 'leaders',
      REPLICAS: 'replicas',
      RACK: 'rack',
      ADDRESS: 'address',
    }),
  ])
}

export async function quorum(session: AdminSession, options: { readonly verbose?: boolean }): Promise<void> {
  const { nodes, isStatic } = await describeQuorum(session.client)
  const rows = nodes.map(({ node, role, lag, end, directoryId, endpoints }) => {
    return { node, role, lag, end, directoryId, endpoints: endpoints.map(endpointText), static: isStatic }
  })
  const columns: Columns<(typeof rows)[number]> = { NODE: 'node', ROLE: 'role', LAG: 'lag', END: 'end' }
  if (!options.verbose) return session.showTable(rows, columns)
  await session.show(rows, [
    `The quorum is ${isStatic ? 'static (kraft.version 0)' : 'dynamic'}.`,
    ...table(rows, { ...columns, DIRECTORY: 'directoryId', ENDPOINTS: 'endpoints' }),
  ])
}

export async function logDirs(session: AdminSession, _options: unknown, names: readonly string[]): Promise<void> {
  const { client, terminal } = session
  const chosen = (await getTopics(client, names)).map(({ name, partitions }) => ({
    topic: name,
    partitions: [...partitions.keys()],
  }))
  const request = { topics: names.length > 0 ? chosen : null }
  const rows = []
  for (const { nodeId } of sortedBy((await client.metadata([])).brokers, broker => broker.nodeId)) {
    terminal.progress(`Asking broker ${nodeId}`)
    const response = await client.retrying(() => client.toBroker(nodeId, DescribeLogDirs, request))
    for (const result of checked(response, `broker ${nodeId}`).results)
      rows.push({ broker: nodeId, ...summarizeLogDir(result), cordoned: result.isCordoned })
  }
  await session.showTable(rows, {
    BROKER: 'broker',
    STATE: row => (row.cordoned ? `${row.state}, cordoned` : row.state),
    REPLICAS: 'replicas',
    SIZE: row => sizeText(row.bytes),
    FREE: row => (row.freeBytes === null ? null : sizeText(row.freeBytes)),
    DIRECTORY: 'directory',
  })
}

export async function reassignments(session: AdminSession, options: { readonly wait?: boolean }): Promise<void> {
  const { client, terminal } = session
  let rows: Awaited<ReturnType<typeof withCopiedBytes>> = []
  await poll(Infinity, POLL_MS, async () => {
    const isShown = !options.wait || terminal.stdio.stderr.isTTY
    const found = await moving(client)
    rows = isShown ? await withCopiedBytes(new Survey(client), found) : []
    if (!options.wait || found.length === 0) return true
    const left = sum(rows.map(row => (row.totalBytes ?? 0) - (row.copiedBytes ?? 0)))
    terminal.progress(`${counted(found.length, 'partition')} and ${sizeText(left)} left to move`)
    return false
  })
  const lines = table(rows, {
    TOPIC: 'topic',
    PARTITION: 'partition',
    REPLICAS: 'replicas',
    ADDING: 'adding',
    REMOVING: 'removing',
    COPIED: row => (row.totalBytes === null ? null : `${sizeText(row.copiedBytes)} of ${sizeText(row.totalBytes)}`),
  })
  await session.show(rows, rows.length > 0 ? lines : ['No partition is moving.'])
}
