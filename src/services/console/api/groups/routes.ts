import { deleteGroup, expectNoMembers } from '../../../../kafka-client/admin/groups.js'
import { type ConsoleRoute, readingRoute, route } from '../../route.js'
import {
  index,
  integer,
  literal,
  nonEmpty,
  nullable,
  oneOf,
  optional,
  parseBody,
  parseQuery,
  partitionsWith,
  setOf,
  text,
} from '../fields.js'
import { getGroup, groupDetail, groupListing } from './describe.js'
import { nextMessage } from './next-message.js'
import { applyReset, previewReset } from './reset.js'
import { readTimeLag } from './time-lag.js'

const PARTITIONS_MAX = 100_000
const QUESTION = {
  group: text,
  topic: optional(nonEmpty),
  partitions: optional(setOf(index, PARTITIONS_MAX)),
  to: oneOf(['earliest', 'latest', 'time', 'offset', 'shift']),
  value: optional(integer(Number.MIN_SAFE_INTEGER)),
}
const POSITION = { topic: nonEmpty, partition: literal(index), offset: literal(integer(0)) }
const PLAN = {
  group: text,
  offsets: partitionsWith({ previous: nullable(integer(0)), offset: integer(0), lag: integer(0) }, PARTITIONS_MAX),
}

/** The routes for groups. Names go in the query or body, because browsers would remove a name '..' from a path. */
export const groupRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/groups', async (request, { client }) =>
    groupListing(client, parseQuery(request, { topic: optional(nonEmpty) }).topic),
  ),
  route('GET', '/api/groups/detail', async (request, context) =>
    groupDetail(context, parseQuery(request, { group: text }).group),
  ),
  route('GET', '/api/groups/time-lag', async (request, { client }) =>
    readTimeLag(client, parseQuery(request, { group: text }).group),
  ),
  route('GET', '/api/groups/next-message', async (request, { client }) =>
    nextMessage(client, parseQuery(request, POSITION)),
  ),
  readingRoute('POST', '/api/groups/preview-reset', async (request, { client }) =>
    previewReset(client, await parseBody(request, QUESTION)),
  ),
  route('POST', '/api/groups/reset', async (request, { client }) => applyReset(client, await parseBody(request, PLAN))),
  route('POST', '/api/groups/delete', async (request, { client }) => {
    const { group } = await parseBody(request, { group: text })
    expectNoMembers(await getGroup(client, group))
    await deleteGroup(client, group)
  }),
]
