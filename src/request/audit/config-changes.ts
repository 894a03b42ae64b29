/** Describes changes of configs for the audit log, without their secrets. */

import { scopeOfResourceType } from '../../config/alter.js'
import { brokerOptionOf, findOption } from '../../config/options.js'
import { parseValue } from '../../config/values.js'
import { ResourceType } from '../../metadata/image.js'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

interface ConfigEntry {
  readonly name: string
  readonly value: string | null
  /** The operation of IncrementalAlterConfigs. Other APIs can only set a value. */
  readonly configOperation?: number
}

const DELETE = 1
/** The symbols that are logged for the operations SET, APPEND and SUBTRACT. */
const SIGNS: Readonly<Record<number, string>> = { 0: '=', 2: '+=', 3: '-=' }
const LOG_LEVEL = /^(TRACE|DEBUG|INFO|WARN|ERROR|FATAL)$/

export function resourceText({ resourceType, resourceName }: Resource): string {
  if (resourceType === ResourceType.BROKER && resourceName === '') return 'cluster'
  const type = resourceType === ResourceType.BROKER_LOGGER ? 'broker-logger' : scopeOfResourceType(resourceType)
  return `${type ?? `resource of type ${resourceType}`} ${resourceName}`
}

export function configText(resourceType: number, { name, value, configOperation = 0 }: ConfigEntry): string {
  if (configOperation === DELETE || value === null) return `unset ${name}`
  return `${name}${SIGNS[configOperation] ?? '?='}${mayShow(resourceType, name, value) ? value : '(hidden)'}`
}

/** Whether a config's value may be logged. An unknown config or an invalid value may be a misplaced secret. */
function mayShow(resourceType: number, name: string, value: string): boolean {
  if (resourceType === ResourceType.BROKER_LOGGER) return LOG_LEVEL.test(value)
  const scope = scopeOfResourceType(resourceType)
  if (scope === null) return false
  const option = scope === 'broker' ? brokerOptionOf(name) : findOption(scope, name)
  if (option === null || option.type === 'PASSWORD') return false
  // A URL may have credentials before its host, or in its query or fragment.
  return !/[@?#]/.test(value) && parseValue(name, option, value).ok
}
