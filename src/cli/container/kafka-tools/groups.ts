/** kafka-consumer-groups with --list and --describe. */
import { ErrorCode } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { sum, unique } from '../../../base/lists.js'
import { describeAnyGroup, type GroupView } from '../../../kafka-client/admin/described-group.js'
import { groupOffsets } from '../../../kafka-client/admin/group-offsets.js'
import { listAllGroups } from '../../../kafka-client/admin/groups.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, fallback, usage } from '../../../kafka-client/failure.js'
import { LATEST, listOffsets } from '../../../kafka-client/offsets.js'
import { findTopics, inOrder, nameOf } from '../../../kafka-client/partitions.js'
import { addressText } from '../../../runtime/host-addresses.js'
import { printable } from '../../../runtime/text.js'
import { aligned, type Tool, type ToolArguments, type ToolTask } from './tool.js'

interface Group extends GroupView {
  readonly name: string
  readonly assignor: string
}

/** The forms of --describe. */
const VIEWS = { offsets: offsetLines, members: memberLines, state: stateLines }

export const kafkaConsumerGroups: Tool = {
  options: {
    flags: ['list', 'describe', 'all-groups', 'offsets', 'members'],
    values: ['group', 'timeout'],
    optional: ['state', 'type'],
  },
  supported: '--list and --describe',
  instead: 'ottla groups',
  taskOf: args => {
    args.expectOperands()
    return args.action('list', 'describe') === 'list' ? list(args) : describe(args)
  },
}

async function consumerGroups(client: Client) {
  return (await listAllGroups(client)).filter(({ protocolType }) => ['', 'consumer'].includes(protocolType))
}

function list(args: ToolArguments): ToolTask {
  const columns = (['type', 'state'] as const).filter(name => args.has(name))
  const matches = (name: string, value: string): boolean => {
    const wanted = args.one(name)?.toLowerCase()
    return !wanted || wanted.split(/\s*,\s*/).includes(value.toLowerCase())
  }
  const run = async (client: Client): Promise<string[]> => {
    const groups = (await consumerGroups(client))
      .map(({ groupId, groupType, groupState }) => {
        const type = (groupType || 'classic').replace(/^./, first => first.toUpperCase())
        return { groupId, type, state: groupState }
      })
      .filter(group => columns.every(name => matches(name, group[name])))
    if (columns.length === 0) return groups.map(({ groupId }) => printable(groupId))
    const rows = groups.map(group => [group.groupId, ...columns.map(name => group[name])])
    return aligned([['GROUP', ...columns.map(name => name.toUpperCase())], ...rows], [25, ...columns.map(() => 20)])
  }
  return { run }
}

function describe(args: ToolArguments): ToolTask {
  if (args.has('group') === args.has('all-groups')) throw usage('--describe needs either --group or --all-groups')
  const views = ['offsets', 'members', 'state'] as const
  const view = views.some(name => args.has(name)) ? args.action(...views) : 'offsets'
  const run: ToolTask['run'] = async (client, _, terminal) => {
    const names = args.has('group') ? args.all('group') : (await consumerGroups(client)).map(({ groupId }) => groupId)
    const lines: string[][] = []
    for (const name of unique(names).sort()) {
      const group = await findConsumerGroup(client, name)
      // As with Kafka's tool, the status is 0 even if the group does not exist.
      if (group === null) return ['', printable(`Error: Group ${name} not found.`)]
      for (const line of noteOn(group)) terminal.note(line)
      const table = await VIEWS[view](client, group)
      if (table.length > 0) lines.push(['', ...table])
    }
    return lines.flat()
  }
  return { run }
}

function noteOn({ name, state }: Group): string[] {
  if (state === 'Empty') return ['', `Consumer group '${name}' has no active members.`]
  return state === 'Stable' ? [] : ['', `Warning: Consumer group '${name}' is rebalancing.`]
}

async function findConsumerGroup(client: Client, name: string): Promise<Group | null> {
  let assignor = ''
  const found = await describeAnyGroup(name, async (api, request, groupOf) => {
    const group = await client
      .toCoordinator(name, api, request, response => [groupOf(response)])
      .then(groupOf, fallback(null, ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION))
    const { protocolData, assignorName } = (group ?? {}) as { protocolData?: string; assignorName?: string }
    assignor = protocolData ?? assignorName ?? ''
    return group
  })
  return found?.type === 'classic' || found?.type === 'consumer' ? { ...found, name, assignor } : null
}

async function offsetLines(client: Client, { name, members }: Group): Promise<string[]> {
  const committed = await groupOffsets(client, name).read()
  const assigned = members.flatMap(member =>
    member.assignment.flatMap(one => one.partitions.map(partition => ({ topic: one.topicName, partition, member }))),
  )
  const partitions = new Map([...committed, ...assigned].map(one => [nameOf(one), one]))
  const topics = await findTopics(client, unique([...partitions.values()].map(({ topic }) => topic)))
  const led = topics
    .flatMap(topic => topic.partitions)
    .filter(one => one.leader !== null && partitions.has(nameOf(one)))
  const ends = await listOffsets(client, led, LATEST)

  const offsets = new Map(committed.map(one => [nameOf(one), one.offset]))
  const memberCells = (member?: Group['members'][number]) => [member?.memberId, member?.clientHost, member?.clientId]
  const rows = inOrder(partitions.values()).map(one => {
    const [offset, end] = [offsets.get(nameOf(one)), ends.get(nameOf(one))]
    const lag = offset === undefined || end === undefined ? undefined : end - offset
    return [name, one.topic, one.partition, offset, end, lag, ...memberCells('member' in one ? one.member : undefined)]
  })
  if (rows.length === 0) return []
  const titles = 'GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID'.split(' ')
  return aligned([titles, ...rows], [15, 15, 10, 15, 15, 15, 15, 15]).map(line => line.trimEnd())
}

async function memberLines(_: Client, { name, members }: Group): Promise<string[]> {
  const ifStatic = <T>(cell: T) => (members.some(({ instanceId }) => instanceId) ? [cell] : [])
  const rows = members.map(({ memberId, instanceId, clientHost, clientId, assignment }) => {
    const count = sum(assignment.map(({ partitions }) => partitions.length))
    return [name, memberId, ...ifStatic(instanceId ?? ''), clientHost, clientId, count]
  })
  const titles = ['GROUP', 'CONSUMER-ID', ...ifStatic('GROUP-INSTANCE-ID'), 'HOST', 'CLIENT-ID', '#PARTITIONS']
  return aligned([titles, ...rows], [15, 15, ...ifStatic(17), 15, 15, 16])
}

async function stateLines(client: Client, { name, assignor, state, members }: Group): Promise<string[]> {
  const node = await client.retrying(async () => checked(await client.toAny(FindCoordinator, { key: name }), name))
  const titles = ['GROUP', 'COORDINATOR (ID)', 'ASSIGNMENT-STRATEGY', 'STATE', '#MEMBERS']
  const row = [name, `${addressText(node)}  (${node.nodeId})`, assignor || '-', state, members.length]
  return aligned([titles, row], [15, 25, 20, 20]).map(line => line.trimEnd())
}
