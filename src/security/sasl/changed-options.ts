import type { NamedValue } from '../../config/alter.js'
import { listenerBaseName } from '../../config/options.js'
import { splitList } from '../../config/values.js'
import { MECHANISM_CLASSES } from './classes.js'
import { parseJaasEntry } from './jaas.js'

const JAAS = 'sasl.jaas.config'
/** The valid mechanism names. GSSAPI is included as Kafka's default, although no listener can use it. */
const MECHANISMS = [...MECHANISM_CLASSES.keys(), 'GSSAPI']

/**
 * Validates one changed SASL option in isolation. Returns the error message, or null if the option is valid.
 * `listenerNames` has the listeners that use SASL, or is null if the option belongs to another node.
 */
export function saslOptionProblem({ name, value }: NamedValue, listenerNames: readonly string[] | null): string | null {
  if (value === null) return null
  const base = listenerBaseName(name) ?? name
  if (base === 'sasl.enabled.mechanisms' || base === 'sasl.mechanism.inter.broker.protocol') {
    const unknown = splitList(value.trim()).find(mechanism => !MECHANISMS.includes(mechanism))
    if (unknown === undefined) return null
    return `${name}: the mechanism '${unknown}' is not supported. Use ${[...MECHANISM_CLASSES.keys()].join(', ')}`
  }
  if (base === 'sasl.server.max.receive.size') return `${name}: this config takes effect only at start`
  return base.endsWith(JAAS) ? jaasProblem(name, value, listenerNames) : null
}

/** Validates a JAAS option's name and syntax. A misnamed option would be ignored, leaving old passwords valid. */
function jaasProblem(name: string, value: string, listenerNames: readonly string[] | null): string | null {
  const listeners = listenerNames?.map(listener => listener.toLowerCase())
  const [, listener = '', mechanism] = /^listener\.name\.([^.A-Z]+)\.([^.]+)\.sasl\.jaas\.config$/.exec(name) ?? []
  if (!MECHANISMS.some(known => known.toLowerCase() === mechanism) || listeners?.includes(listener) === false) {
    const choice = listeners === undefined ? '' : ` The listeners with SASL are: ${listeners.join(', ')}`
    return `${name} would have no effect. Name it listener.name.<listener>.<mechanism>.${JAAS}, in lower case.${choice}`
  }
  try {
    parseJaasEntry(value, name)
    return null
  } catch (error) {
    return (error as Error).message
  }
}
