/** Lists all groups of a cluster and their lag, with a few requests to each broker. */
import { ErrorCode, errorName } from '#protocol/errors.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { allFinished } from '../../base/concurrency.js'
import { batches, groupBy, sortedBy } from '../../base/lists.js'
import type { ApiOutcome } from '../failure.js'
import type { Offsets } from '../offsets.js'
import { nameOf } from '../partitions.js'
import { lagOf, partialLag, surveyEnds, totalLag } from './group-lag.js'
import { buildOffsetFetch, type Committed, committedOf, outcomesOf, startOffsetsOf } from './group-offsets.js'
import type { Survey } from './survey.js'

export interface ListedGroup {
  readonly group: string
  /** The group type: 'classic', 'consumer', 'share' or 'streams'. */
  readonly type: string
  readonly state: string
  readonly coordinator: number
}

export interface Lag {
  /** Null if there are no offsets, or if any partition's lag is unknown. */
  readonly lag: number | null
  /** If the lag of some partitions is unknown, the lag of the others. Absent if that is 0. */
  readonly lagAtLeast?: number | undefined
}

export interface GroupLag extends ListedGroup, Lag {
  readonly topics: readonly (Lag & { readonly topic: string })[]
  /** Absent if the offsets could not be read. */
  readonly offsets?: readonly Committed[] | undefined
}

const GROUPS_PER_REQUEST = 200

/** Lists the groups of all brokers, sorted by name. */
export async function listGroups(survey: Survey): Promise<ListedGroup[]> {
  const { brokers, topics } = await survey.client.metadata(['__consumer_offsets'])
  if (topics[0]?.partitions.some(({ leaderId }) => leaderId < 0)) {
    survey.addGap('Groups may be missing: some partitions of __consumer_offsets have no leader.')
  }
  // The map removes duplicates: while a coordinator moves, two brokers may list the same group.
  const groups = new Map<string, ListedGroup>()
  await allFinished(
    brokers.map(async ({ nodeId: coordinator }) => {
      const response = await survey.ask(coordinator, ListGroups, { statesFilter: [], typesFilter: [] })
      if (response === null || !isComplete(survey, [response])) return
      for (const { groupId: group, groupType, groupState } of response.groups) {
        groups.set(group, { group, type: groupType.toLowerCase() || 'classic', state: groupState, coordinator })
      }
    }),
  )
  return sortedBy(groups.values(), ({ group }) => group)
}

/** Computes each group's lag, in total and per topic. Pass `knownEnds` to avoid rereading the end offsets. */
export async function groupLags(survey: Survey, knownEnds?: Offsets): Promise<GroupLag[]> {
  const groups = await listGroups(survey)
  const offsets = await offsetsOfGroups(survey, groups)
  const ends = knownEnds ?? (await surveyEnds(survey, [...offsets.values()].flat()))
  const lagIn = (committed: readonly Committed[]): Lag => {
    const lags = committed.map(one => lagOf(one, ends.get(nameOf(one)) ?? null))
    return { lag: totalLag(lags), lagAtLeast: partialLag(lags) }
  }
  return groups.map(group => {
    const committed = offsets.get(group.group)
    const topics = [...groupBy(committed ?? [], ({ topic }) => topic)].map(([topic, own]) => ({ topic, ...lagIn(own) }))
    return { ...group, ...lagIn(committed ?? []), topics, offsets: committed }
  })
}

/** Reads the committed offsets of each group. Groups whose coordinator fails to answer are left out. */
export async function offsetsOfGroups(survey: Survey, groups: readonly ListedGroup[]) {
  const offsets = new Map<string, Committed[]>()
  const readAlike = async (alike: readonly ListedGroup[]) => {
    const { type, coordinator } = alike[0]!
    const read = type === 'share' ? startOffsets : committedOffsets
    const names = alike.map(({ group }) => group)
    for (const batch of batches(names, GROUPS_PER_REQUEST)) {
      for (const [group, committed] of await read(survey, coordinator, batch)) offsets.set(group, committed)
    }
  }
  await allFinished([...groupBy(groups, ({ coordinator, type }) => `${coordinator} ${type}`).values()].map(readAlike))
  return offsets
}

/** Reads the metadata of a group's committed offsets, in which backups and mirrors store their marks. */
export async function readOffsetMetadata(survey: Survey, { group, coordinator }: ListedGroup) {
  const response = await survey.ask(coordinator, OffsetFetch, buildOffsetFetch([group]))
  const found = response?.groups[0] ?? response
  if (found === null || !isComplete(survey, [found])) return []
  return found.topics.flatMap(({ partitions }) => partitions.map(({ metadata }) => metadata))
}

type OffsetsByGroup = (readonly [string, Committed[]])[]

async function committedOffsets(survey: Survey, broker: number, names: readonly string[]): Promise<OffsetsByGroup> {
  const response = await survey.ask(broker, OffsetFetch, buildOffsetFetch(names))
  if (response === null) return []
  const isBatched = response.groups.length > 0
  if (!isBatched && names.length > 1) {
    return (await allFinished(names.map(name => committedOffsets(survey, broker, [name])))).flat()
  }
  const groups = isBatched ? response.groups : [{ ...response, groupId: names[0]! }]
  return groups.flatMap(one => (isComplete(survey, outcomesOf(one)) ? [[one.groupId, committedOf(one)] as const] : []))
}

async function startOffsets(survey: Survey, broker: number, names: readonly string[]): Promise<OffsetsByGroup> {
  const request = { groups: names.map(groupId => ({ groupId, topics: null })) }
  // The broker must ask other nodes to answer this request, so a timeout may not be its fault. Avoid `survey.ask`,
  // which would skip the broker from then on.
  const reading = survey.client.toBroker(broker, DescribeShareGroupOffsets, request)
  const response = await survey.wait(reading, 'The offsets of some share groups are not available.')
  const groups = response?.groups.filter(one => isComplete(survey, outcomesOf(one))) ?? []
  return groups.map(one => [one.groupId, startOffsetsOf(one)])
}

function isComplete(survey: Survey, outcomes: readonly ApiOutcome[]): boolean {
  const code = outcomes.find(({ errorCode }) => errorCode !== ErrorCode.NONE)?.errorCode
  if (code === undefined) return true
  // Ignore a group that was deleted after it was listed.
  if (code !== ErrorCode.GROUP_ID_NOT_FOUND) survey.addGap(`Some groups could not be read: ${errorName(code)}.`)
  return false
}
