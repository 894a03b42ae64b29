import { HttpError } from '../../../../base/http.js'
import { sortedBy } from '../../../../base/lists.js'
import { REMOTE_METADATA_TOPIC, REMOTE_METADATA_WARNING } from '../../../../config/tiering/tiering-settings.js'
import { readConfigWarnings } from '../../../../kafka-client/admin/config-warnings.js'
import {
  configResource,
  mayDeleteRecords,
  SECRET_NAME,
  toPlainValue,
  withOptionHint,
} from '../../../../kafka-client/admin/configs.js'
import { listGroups } from '../../../../kafka-client/admin/group-list.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import { Failure } from '../../../../kafka-client/failure.js'
import { topicNames } from '../../../../kafka-client/partitions.js'
import type { HttpRequest } from '../../../http/route.js'
import { type ConsoleContext, type ConsoleRoute, route } from '../../route.js'
import { flag, nonEmpty, nullable, oneOf, optional, parseBody, parseQuery, text } from '../fields.js'
import { untilVisible } from '../waiting.js'
import { readOptions } from './options.js'
import type { ConfigOutcome } from './types.js'

const RESOURCE = { type: oneOf(['topic', 'broker', 'cluster', 'group']), name: optional(text) }
/** A null value resets the option. */
const CHANGE = { ...RESOURCE, option: nonEmpty, value: nullable(text), mayDeleteRecords: flag, isNew: flag }

export const configRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/configs', async (request, { client }) => {
    const { type, name = '' } = parseQuery(request, RESOURCE)
    return readOptions(client, type, name)
  }),
  route('GET', '/api/configs/names', resourceNames),
  route('POST', '/api/configs', change),
]

async function resourceNames(request: HttpRequest, { client }: ConsoleContext): Promise<string[]> {
  const { type } = parseQuery(request, { type: oneOf(['topic', 'broker', 'group']) })
  if (type === 'topic') return topicNames(client)
  if (type === 'group') return (await listGroups(new Survey(client))).map(({ group }) => group)
  return sortedBy((await client.metadata([])).brokers, ({ nodeId }) => nodeId).map(({ nodeId }) => String(nodeId))
}

async function change(request: HttpRequest, { client }: ConsoleContext): Promise<ConfigOutcome> {
  const body = await parseBody(request, CHANGE)
  const { type, name = '', option, value: typed, mayDeleteRecords: isConfirmed } = body
  const value = typed === null ? null : toPlainValue(option, typed)
  const before = (await readOptions(client, type, name)).options.find(one => one.name === option)
  if (body.isNew && before?.source === type) {
    throw new HttpError(409, `The config ${option} is set already. To change it, edit it in the list.`)
  }
  const previous = before?.value ?? null
  const mustAsk = !isConfirmed && mayDeleteRecords({ name: option, previous, value })
  const resource = configResource(client, type, name)
  const changes = [{ name: option, value }]
  await resource.change(changes, mustAsk).catch(error => {
    // A broker quotes a value that it refuses, so a secret must be removed from its message.
    if (error instanceof Failure && value && (before?.sensitive ?? SECRET_NAME.test(option))) {
      throw new Failure(error.message.replaceAll(value, '(hidden)'), error.status, error.code)
    }
    throw type === 'topic' ? withOptionHint(error, changes) : error
  })
  const isRemoteMetadata = type === 'topic' && name === REMOTE_METADATA_TOPIC
  if (mustAsk) return { isChanged: false, ...(isRemoteMetadata && { warning: REMOTE_METADATA_WARNING }) }
  await untilVisible(async () => {
    const own = (await resource.read()).find(one => one.name === option && one.source === type)
    if (value === null) return own === undefined
    // The broker may normalize the value, so treat any change from the previous value as success.
    return own !== undefined && (own.sensitive || own.value === value || own.value !== previous)
  })
  const settings = value === null ? [] : [{ name: option, value, source: type }]
  const warning = (await readConfigWarnings(new Survey(client), type, name, settings)).get(option)
  return { isChanged: true, ...(warning && { warning: warning.text }) }
}
