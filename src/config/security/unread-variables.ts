/**
 * Finds security configs that are only in `KAFKA_*` variables, for the commands that read no such variables.
 * Applications keep their client configs in variables with the same prefix, so only a config of brokers counts.
 */
import type { BrokerConfig } from '../broker-config.js'
import type { ConfigMap } from '../layers.js'
import { LISTENER_PREFIX } from '../listener-options.js'
import { readMap, usesTls } from '../listeners.js'
import { findOption } from '../options.js'
import { type Environment, optionOfVariable } from '../sources.js'
import { GUARDS, isDefault, wordsOf } from './names.js'
import { undoesProtection } from './repeated-lines.js'

const PROTOCOL_MAP = 'listener.security.protocol.map'
/** Clients have these configs too. With a listener prefix, they are a broker's. */
const OF_LISTENER = ['sasl.jaas.config', 'ssl.keystore.location', 'ssl.keystore.key']
const OF_BROKER = [...GUARDS, 'super.users', 'security.inter.broker.protocol']
/** The prefix of Bitnami's image, Ottla's name, and common typos of KAFKA_. */
const OTHER_PREFIX = /^(KAFKA_CFG|OTTLA(?!_(HTTP|CONSOLE)_)|KAKFA|KAFAK|KAFA|KAKA)_/

export interface LoadedConfigs {
  readonly config: BrokerConfig
  /** The configs that were set, before config providers replaced their variables. */
  readonly written: ConfigMap
}

/** Returns the names of the variables that ask for a protection which the node lacks. */
export function findUnreadSecurity(environment: Environment, { config, written }: LoadedConfigs): string[] {
  return Object.entries(environment).flatMap(([variable, value = '']) => {
    const option = optionOfVariable(variable.replace(OTHER_PREFIX, 'KAFKA_'))
    if (option === null || value.trim() === '') return []
    const isProvided = [...written.values()].some(text => text.includes(`:${variable}}`))
    return !isProvided && isLacking(wordsOf(option).join('.'), value, config) ? variable : []
  })
}

function isLacking(option: string, value: string, config: BrokerConfig): boolean {
  const { node, effective, values } = config
  if (option === 'listeners' || option === 'advertised.listeners') {
    return undoesProtection('listeners', value, values.listeners.join())
  }
  if (option === PROTOCOL_MAP) {
    const map = readMap(option, value.toUpperCase())
    return (map.ok ? [...map.value] : []).some(
      ([name, protocol]) =>
        /SSL|SASL/.test(protocol) && name !== protocol && node.securityProtocols.get(name) !== protocol,
    )
  }

  const base = option.startsWith(LISTENER_PREFIX)
    ? [...OF_BROKER, ...OF_LISTENER].find(name => option.endsWith(`.${name}`))
    : OF_BROKER.find(name => name === option)
  if (base === undefined || isDefault(base, value) || isForUnusedPart(base, config)) return false
  // A script may pass the variable on as the config of one listener.
  const texts = [...effective].filter(([name]) => `.${wordsOf(name).join('.')}`.endsWith(`.${option}`))
  if (texts.length > 0) return texts.every(([, text]) => undoesProtection(base, value, text))
  return !GUARDS.includes(base) || undoesProtection(base, value, findOption('broker', base)!.defaultText ?? '')
}

/** Whether the config only restricts something that this node does not serve. */
function isForUnusedPart(name: string, { node, values }: BrokerConfig): boolean {
  if (name.startsWith('console.')) return !values['console.listener']
  if (name.startsWith('http.')) return !values['http.listener'] && !values['registry.listener']
  const isOfClientsToo = name === 'ssl.enabled.protocols' || name === 'ssl.cipher.suites'
  return isOfClientsToo && !node.listeners.some(({ securityProtocol }) => usesTls(securityProtocol))
}
