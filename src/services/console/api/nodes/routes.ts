import { ErrorCode } from '#protocol/errors.js'
import { isElectable, runElection } from '../../../../kafka-client/admin/elections.js'
import { describeQuorum } from '../../../../kafka-client/admin/quorum.js'
import { reassign } from '../../../../kafka-client/admin/reassignments.js'
import { type ApiOutcome, checked } from '../../../../kafka-client/failure.js'
import { nameOf } from '../../../../kafka-client/partitions.js'
import { releaseThrottlesOf, unlessDenied } from '../../../../tools/balance/claim.js'
import type { HttpRequest } from '../../../http/route.js'
import { type ConsoleContext, type ConsoleRoute, readingRoute, route } from '../../route.js'
import { index, integer, nonEmpty, optional, parseBody, partitionsWith, setOf } from '../fields.js'
import { awaitBriefly, untilVisible } from '../waiting.js'
import { brokerListing, readPartitions } from './brokers.js'
import { expectStartable, MOVES_MAX, moveListing, NO_CONTROLLER, previewMoves } from './reassignments.js'
import type { CancelOutcome } from './types.js'

const BROKERS_MAX = 1000
const brokerIds = setOf(index, BROKERS_MAX)
const QUESTION = {
  topic: nonEmpty,
  partitions: optional(setOf(index, MOVES_MAX)),
  brokers: brokerIds,
  replicationFactor: optional(integer(1, BROKERS_MAX)),
}
const PLAN = { partitions: partitionsWith({ previous: brokerIds, replicas: brokerIds }, MOVES_MAX) }

export const nodeRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/nodes/brokers', (_request, { client }) => brokerListing(client)),
  route('GET', '/api/nodes/quorum', (_, { client }) => awaitBriefly(client, describeQuorum(client), NO_CONTROLLER)),
  route('POST', '/api/nodes/elect-leaders', electLeaders),
  route('GET', '/api/nodes/reassignments', (_request, { client }) => moveListing(client)),
  readingRoute('POST', '/api/nodes/reassignments/preview', async (request, { client, signal }) =>
    previewMoves(client, await parseBody(request, QUESTION), signal),
  ),
  route('POST', '/api/nodes/reassignments', startMoves),
  route('POST', '/api/nodes/reassignments/cancel', cancelMoves),
]

async function electLeaders(_request: HttpRequest, { client }: ConsoleContext): Promise<{ elected: number }> {
  const partitions = (await readPartitions(client, null)).filter(isElectable)
  expectNoFailure(await runElection(client, 'preferred', partitions), partitions.length)
  const lastTopic = partitions.slice(-1).map(({ topic }) => topic)
  await untilVisible(async () => !(await readPartitions(client, lastTopic)).some(isElectable))
  return { elected: partitions.length }
}

async function startMoves(request: HttpRequest, { client }: ConsoleContext): Promise<void> {
  const plan = await parseBody(request, PLAN)
  await expectStartable(client, plan)
  expectNoFailure(await reassign(client, plan.partitions), plan.partitions.length)
}

async function cancelMoves(request: HttpRequest, { client }: ConsoleContext): Promise<CancelOutcome> {
  const { partitions } = await parseBody(request, { partitions: partitionsWith({}, MOVES_MAX) })
  const cancellations = partitions.map(partition => ({ ...partition, replicas: null }))
  const failures = await reassign(client, cancellations)
  const endedCodes: unknown[] = [undefined, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS]
  const ended = partitions.filter(one => endedCodes.includes(failures.get(nameOf(one))?.errorCode))
  const notes: string[] = []
  await releaseThrottlesOf(client, ended, note => notes.push(note)).catch(unlessDenied)
  expectNoFailure(failures, partitions.length)
  return { notes }
}

/** Throws the first failure. The message also says how many partitions were changed successfully. */
function expectNoFailure(failures: ReadonlyMap<string, ApiOutcome>, count: number): void {
  for (const [name, failure] of failures) {
    checked(failure, count === 1 ? name : `Changed ${count - failures.size} of ${count} partitions. ${name}`)
  }
}
