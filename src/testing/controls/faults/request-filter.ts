import { isObject } from '../../../base/objects.js'
import { closestName } from '../../../config/closest-name.js'
import { printable } from '../../../runtime/text.js'
import { CLIENT_APIS } from '../../../services/trace/client-apis.js'
import type { RequestFilter } from '../../../services/trace/client-request.js'

export const FILTER_OPTIONS = ['api', 'topic', 'group', 'clientId', 'nodeId']

const SHOWN_LENGTH_MAX = 100

/** Formats a user's value for an error message. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return `'${printable(value.slice(0, SHOWN_LENGTH_MAX))}'`
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? 'an array' : 'an object'
  return typeof value === 'function' || typeof value === 'symbol' ? `a ${typeof value}` : String(value)
}

/** The error for a name that is not one of `names`. */
export function unknownName(what: string, name: unknown, names: Iterable<string>, advice: string): RangeError {
  const closest = typeof name === 'string' ? closestName(name.slice(0, SHOWN_LENGTH_MAX), names) : null
  return new RangeError(`${what} ${shown(name)}: ${closest === null ? advice : `did you mean '${closest}'?`}`)
}

/** Checks that the argument of `call` is an object with only these options. */
export function checkOptions(call: string, given: unknown, names: readonly string[]): Record<string, unknown> {
  if (!isObject(given)) throw new TypeError(`${call}: the options must be an object, not ${shown(given)}`)
  const unknown = Object.keys(given).find(name => !names.includes(name))
  if (unknown !== undefined) throw unknownName(`${call}: unknown option`, unknown, names, `use ${names.join(', ')}`)
  return given
}

export function knownNodeId(call: string, nodeId: unknown, nodeIds: ReadonlySet<number>): number {
  if (nodeIds.has(nodeId as number)) return nodeId as number
  throw new RangeError(`${call}: ${shown(nodeId)} is not the id of a node: use ${[...nodeIds].join(', ')}`)
}

export function parseRequestFilter(
  call: string,
  options: Record<string, unknown>,
  nodeIds: ReadonlySet<number>,
): RequestFilter {
  const text = (name: string): string | undefined => {
    const value = options[name]
    if (value === undefined || typeof value === 'string') return value
    throw new TypeError(`${call}: ${name} must be a string, not ${shown(value)}`)
  }
  return {
    apis: options.api === undefined ? undefined : apisOf(call, options.api),
    topic: text('topic'),
    group: text('group'),
    clientId: text('clientId'),
    nodeId: options.nodeId === undefined ? undefined : knownNodeId(call, options.nodeId, nodeIds),
  }
}

function apisOf(call: string, given: unknown): ReadonlySet<string> {
  const names = new Set<string>(Array.isArray(given) ? given : [given])
  if (names.size === 0) throw new RangeError(`${call}: api is an empty list: name an API, or omit it for all`)
  for (const name of names) {
    if (CLIENT_APIS.has(name)) continue
    const advice = `use an API that this broker serves to clients, such as 'Produce'`
    throw unknownName(`${call}: unknown API`, name, CLIENT_APIS.keys(), advice)
  }
  return names
}
