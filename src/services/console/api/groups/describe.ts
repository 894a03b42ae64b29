import { HttpError } from '../../../../base/http.js'
import { consumedPartitions, surveyEnds, withLag } from '../../../../kafka-client/admin/group-lag.js'
import { groupLags, memberCounts } from '../../../../kafka-client/admin/group-list.js'
import { groupOffsets } from '../../../../kafka-client/admin/group-offsets.js'
import { type FoundGroup, findGroup } from '../../../../kafka-client/admin/groups.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { awaitBriefly } from '../waiting.js'
import type { GroupDetail, GroupListing } from './types.js'

const TOPICS_LISTED_MAX = 5

export async function groupListing(client: Client, onlyTopic: string | undefined): Promise<GroupListing> {
  const survey = new Survey(client)
  const found = (await groupLags(survey)).flatMap(group => {
    if (onlyTopic === undefined) return group
    return group.topics.filter(({ topic }) => topic === onlyTopic).map(({ lag }) => ({ ...group, lag }))
  })
  const counts = await memberCounts(survey, found)
  const groups = found.map(({ group, type, state, lag, topics }) => ({
    group,
    type,
    state,
    members: counts.get(group) ?? null,
    lag,
    topics: topics.slice(0, TOPICS_LISTED_MAX).map(({ topic }) => topic),
    topicCount: topics.length,
  }))
  return { groups, gaps: survey.gaps }
}

export async function groupDetail(client: Client, name: string): Promise<GroupDetail> {
  const group = await awaitBriefly(client, getGroup(client, name), 'The coordinator of the group does not respond.')
  const survey = new Survey(client)
  const reading = groupOffsets(client, name, group.type).read()
  const committed = (await survey.wait(reading, 'The offsets of the group are not available.')) ?? []
  const ends = await surveyEnds(survey, committed)
  return { ...withLag(group, consumedPartitions(group, committed), ends), gaps: survey.gaps }
}

export async function getGroup(client: Client, name: string): Promise<FoundGroup> {
  const group = await findGroup(client, name)
  if (group === null) throw new HttpError(404, `group '${name}' does not exist`)
  return group
}
