import { ErrorCode } from '#protocol/errors.js'
import { allFinished } from '../../base/concurrency.js'
import { sum, unique } from '../../base/lists.js'
import { consumedPartitions, countDeleted, isBeyondEnd, withLag } from '../../kafka-client/admin/group-lag.js'
import { groupOffsets } from '../../kafka-client/admin/group-offsets.js'
import {
  deleteGroup,
  expectNoMembers,
  type FoundGroup,
  findGroup,
  groupNames,
} from '../../kafka-client/admin/groups.js'
import { listKnownOffsets } from '../../kafka-client/admin/known-offsets.js'
import { planReset } from '../../kafka-client/admin/offset-reset.js'
import type { Client } from '../../kafka-client/client.js'
import { Failure, hasCode, missing, usage } from '../../kafka-client/failure.js'
import { EARLIEST, LATEST, type LogPosition } from '../../kafka-client/offsets.js'
import { getPartitions, getTopics, nameOf } from '../../kafka-client/partitions.js'
import { abridged } from '../../runtime/text.js'
import type { AdminSession } from './session.js'
import { counted, table } from './table.js'

const GROUPS_AT_ONCE = 50

export async function list(session: AdminSession, options: { readonly topic?: string }): Promise<void> {
  const { client, terminal } = session
  // Fail if the topic does not exist. For a misspelled name, an empty list would suggest that nobody reads it.
  if (options.topic !== undefined) await getTopics(client, [options.topic])
  const names = await groupNames(client)
  const find = (name: string) =>
    findGroup(client, name).catch(error => {
      if (!hasCode(error, ErrorCode.GROUP_AUTHORIZATION_FAILED)) throw error
      terminal.note(`Left out ${error.message}`)
      return null
    })
  const rows = []
  for (let at = 0; at < names.length; at += GROUPS_AT_ONCE) {
    terminal.progress(`${at} of ${names.length} groups`)
    const found = (await allFinished(names.slice(at, at + GROUPS_AT_ONCE).map(find))).flatMap(one => one ?? [])
    for (const { group, type, state, members, lag, partitions } of await readLags(session, found, options.topic)) {
      if (options.topic !== undefined && partitions.length === 0) continue
      rows.push({ group, type, state, members: members.length, lag, topics: unique(partitions.map(one => one.topic)) })
    }
  }
  await session.showTable(rows, {
    GROUP: 'group',
    TYPE: 'type',
    STATE: 'state',
    MEMBERS: 'members',
    LAG: 'lag',
    TOPICS: 'topics',
  })
}

export async function describe(session: AdminSession, _options: unknown, names: readonly string[]): Promise<void> {
  const groups = await readLags(session, await getGroups(session.client, names))
  const lines = groups.flatMap(({ group, state, members, lag, partitions }) => {
    const clientIds = new Map<string | null, string>(members.map(({ id, clientId }) => [id, clientId]))
    const memberLines = table(members, {
      MEMBER: 'id',
      CLIENT: 'clientId',
      HOST: 'host',
      PARTITIONS: row => row.partitions.map(nameOf),
    })
    return [
      '',
      `Group ${group}: ${state}, ${counted(members.length, 'member')}, lag ${lag ?? 'unknown'}`,
      ...table(partitions, {
        TOPIC: 'topic',
        PARTITION: 'partition',
        OFFSET: 'offset',
        END: 'end',
        LAG: 'lag',
        CLIENT: row => clientIds.get(row.member) ?? null,
      }),
      ...(members.length > 0 ? ['', ...memberLines] : []),
    ]
  })
  await session.show(groups, lines.slice(1))
  for (const { group, type, partitions } of groups) {
    const missed = partitions.flatMap(one => (one.deleted ? `${nameOf(one)} (${one.deleted})` : []))
    if (missed.length > 0) {
      const count = sum(partitions.map(({ deleted = 0 }) => deleted))
      session.terminal.note(
        `Warning: up to ${counted(count, 'record')} of ${abridged(missed)} ${count === 1 ? 'was' : 'were'} deleted ` +
          `before group ${group} read them. The lag does not count them.`,
      )
    }
    const beyond = partitions.filter(isBeyondEnd).map(one => `${nameOf(one)} (offset ${one.offset}, end ${one.end})`)
    if (type === 'share' || beyond.length === 0) continue
    session.terminal.note(
      `Warning: the committed offset of group ${group} is out of range in ${abridged(beyond)}. ` +
        'A consumer that starts there follows its auto.offset.reset: it skips to the end (latest), ' +
        'starts over (earliest) or fails (none). `ottla groups reset-offsets` sets a valid offset.',
    )
  }
}

async function getGroups(client: Client, names: readonly string[]): Promise<FoundGroup[]> {
  const groups: FoundGroup[] = []
  for (const name of unique(names)) {
    const group = await findGroup(client, name)
    if (group === null) throw missing('group', name, await groupNames(client))
    groups.push(group)
  }
  return groups
}

async function readLags({ client, terminal }: AdminSession, groups: readonly FoundGroup[], onlyTopic?: string) {
  const consumed = await allFinished(
    groups.map(async group => {
      const committed = await groupOffsets(client, group.group, group.type).read()
      return consumedPartitions(group, committed).filter(({ topic }) => topic === (onlyTopic ?? topic))
    }),
  )
  // Request end offsets only for partitions with a committed offset. The user may lack Describe on other topics.
  const withOffset = consumed.flat().filter(({ offset }) => offset !== null)
  const [starts, ends] = await listKnownOffsets(client, withOffset, [EARLIEST, LATEST], line => terminal.note(line))
  return allFinished(
    groups.map(async (group, at) => {
      const deleted = await countDeleted(consumed[at]!, starts!, groupOffsets(client, group.group, group.type).read)
      return withLag(group, consumed[at]!, ends!, deleted)
    }),
  )
}

interface ResetOptions {
  readonly topic?: readonly string[]
  readonly partition?: readonly number[]
  readonly to?: LogPosition
  readonly shiftBy?: number
  readonly dryRun?: boolean
}

export async function resetOffsets(session: AdminSession, options: ResetOptions, group: string): Promise<void> {
  const { client, terminal } = session
  const { to, shiftBy } = options
  if (to === undefined && shiftBy === undefined) throw usage('add --to POSITION or --shift-by NUMBER')
  const found = await findGroup(client, group)
  if (found === null && options.topic === undefined) throw missing('group', group, await groupNames(client))
  if (found === null) terminal.note(`Group ${group} does not exist yet.`)
  if (!options.dryRun) expectNoMembers(found)
  else if (found?.members.length) terminal.note(`Group ${group} has members. Stop them before the real run.`)
  const stored = groupOffsets(client, group, found?.type)
  const committed = await stored.read()
  const topics = options.topic ?? committed.map(({ topic }) => topic)
  if (topics.length === 0) throw new Failure(`group '${group}' has no offsets; add --topic`)
  const partitions = await getPartitions(client, topics, options.partition)
  const warn = (message: string) => terminal.note(`Warning: ${message}`)
  const rows = await planReset(client, committed, partitions, to ?? { shiftBy: shiftBy! }, warn)
  if (rows.length === 0) throw new Failure(`group '${group}' has no offsets to shift in these partitions; use --to`)
  const lines = table(rows, {
    TOPIC: 'topic',
    PARTITION: 'partition',
    PREVIOUS: 'previous',
    OFFSET: 'offset',
    LAG: 'lag',
  })
  const what = `${counted(rows.length, 'offset')} of group ${group}`
  if (!(await session.confirm(`reset ${what}`, rows, lines))) return
  await stored.write(rows)
  await session.show(rows, [...lines, `Reset ${what}.`])
}

export async function deleteOffsets(
  session: AdminSession,
  options: { readonly topic: readonly string[] },
  group: string,
) {
  const { client } = session
  const [found] = await getGroups(client, [group])
  const stored = groupOffsets(client, group, found!.type)
  const rows = (await stored.read()).filter(({ topic }) => options.topic.includes(topic))
  const absent = options.topic.find(name => !rows.some(({ topic }) => topic === name))
  if (absent !== undefined) throw new Failure(`group '${group}' has no offsets of topic '${absent}'`)
  const lines = table(rows, { TOPIC: 'topic', PARTITION: 'partition', OFFSET: 'offset' })
  const what = `${counted(rows.length, 'offset')} of group ${group}`
  if (!(await session.confirm(`delete ${what}`, rows, lines))) return
  await stored.remove(rows)
  await session.show(rows, [...lines, `Deleted ${what}.`])
}

export async function remove(session: AdminSession, _options: unknown, names: readonly string[]): Promise<void> {
  const { client } = session
  const groups = await getGroups(client, names)
  groups.forEach(expectNoMembers)
  const rows = groups.map(({ group }) => ({ group }))
  const action = `delete ${counted(rows.length, 'group')} with all offsets`
  if (!(await session.confirm(action, rows, table(rows, { GROUP: 'group' })))) return
  const deleteOne = (row: { readonly group: string }) => deleteGroup(client, row.group).then(() => row)
  await session.changeEach(rows, deleteOne, ({ group }) => `Deleted group ${group}.`)
}
