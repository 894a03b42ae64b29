import { HttpError } from '../../../../base/http.js'
import { PARALLEL_MAX } from '../../../../planner/goal.js'
import { knownPlaces, uncordon } from '../../../../tools/balance/cordon.js'
import { readLayout } from '../../../../tools/balance/read-layout.js'
import { THROTTLE_BYTES_MIN } from '../../../../tools/balance/settings.js'
import type { HttpRequest } from '../../../http/route.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import {
  type Check,
  index,
  integer,
  nonEmpty,
  nullable,
  object,
  oneOf,
  optional,
  parseBody,
  parseQuery,
} from '../fields.js'
import { expectOnCluster } from '../permissions.js'
import { Runs } from './runs.js'
import type { BalanceTask } from './types.js'

const PLACE = { broker: index, directory: optional(nonEmpty) }

const task: Check<BalanceTask> = (value, place) =>
  (value as Partial<BalanceTask> | null)?.kind === 'drain'
    ? object({ kind: oneOf(['drain']), ...PLACE })(value, place)
    : object({ kind: oneOf(['balance', 'leaders']) })(value, place)

const taskAsText: Check<BalanceTask> = (value, place) => {
  try {
    return task(JSON.parse(nonEmpty(value, place)), place)
  } catch (error) {
    throw error instanceof SyntaxError ? place.error('expected JSON') : error
  }
}

const RUN = {
  task,
  throttle: nullable(integer(THROTTLE_BYTES_MIN)),
  parallel: integer(1, PARALLEL_MAX),
  previewedBytes: integer(0),
}

/** The routes for balancing, draining and uncordoning. `closed` is aborted when the console closes. */
export function runRoutes(closed: AbortSignal): ConsoleRoute[] {
  const runs = new Runs(closed)
  return [
    route('GET', '/api/nodes/run', (_request, context) => runs.status(context)),
    route('GET', '/api/nodes/run/preview', async (request, context) =>
      runs.preview(context, parseQuery(request, { task: taskAsText }).task),
    ),
    route('POST', '/api/nodes/run', async (request, context) => runs.start(context, await parseBody(request, RUN))),
    route('POST', '/api/nodes/run/cancel', (_request, context) => runs.cancel(context)),
    route('POST', '/api/nodes/uncordon', (request, context) => uncordonPlace(request, context, runs)),
  ]
}

async function uncordonPlace(request: HttpRequest, { client }: ConsoleContext, runs: Runs): Promise<void> {
  const { broker, directory } = await parseBody(request, PLACE)
  await expectOnCluster(client, 'Uncordoning', 'AlterConfigs')
  const layout = await readLayout(client, [])
  const node = layout.nodes.find(({ id }) => id === broker)
  if (!node?.isUp) throw new HttpError(409, `Broker ${broker} is not running.`)
  if (runs.isDraining(broker)) throw new HttpError(409, `Broker ${broker} is being drained. Cancel that first.`)
  await uncordon(client, node, knownPlaces(layout, [{ node: broker, directory }])[0]!, false)
}
