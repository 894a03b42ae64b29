import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { clientMetricsOptions } from '#src/config/client-metrics-options.js'
import { groupOptions } from '#src/config/group-options.js'
import type { OptionTable } from '#src/config/option.js'
import { brokerOptions } from '#src/config/options.js'
import { GROUP_BOUNDS } from '#src/config/resource-checks.js'
import { topicOptions } from '#src/config/topic-options.js'

/** Files of src/config that pass options on to the rest of the program. The others only declare and validate them. */
const ACCESSORS = ['broker-config', 'durations', 'listeners', 'start', 'tiering/tiering-settings'].map(
  name => `src/config/${name}.ts`,
)
/** The properties of a topic's configuration, each with the option from which it comes. */
const TOPIC_ACCESSORS = 'src/config/topic-config.ts'
/** The properties of `TopicConfig.tiering`, by the option from which they come. */
const TIERING_PROPERTIES: Readonly<Record<string, string>> = {
  'local.retention.ms': 'localRetentionMs',
  'local.retention.bytes': 'localRetentionBytes',
  'remote.copy.lag.ms': 'copyLagMs',
  'remote.copy.lag.bytes': 'copyLagBytes',
  'remote.log.copy.disable': 'isCopyDisabled',
}

/** The code of a file, without comments. */
function codeOf(path: string): string {
  return readFileSync(path, 'utf8').replace(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, '')
}

const sources = ['src', 'storage']
  .flatMap(folder => readdirSync(folder, { recursive: true }).map(name => `${folder}/${name}`))
  .filter(path => path.endsWith('.ts'))
const users = sources
  .filter(path => !path.startsWith('src/config/') && path !== 'storage/log/log-config.ts')
  .map(codeOf)
const accessors = ACCESSORS.map(codeOf)
const topicAccessors = codeOf(TOPIC_ACCESSORS)

function isNamedIn(texts: readonly string[], option: string): boolean {
  return texts.some(text => text.includes(`'${option}'`))
}

/** Whether code outside src/config uses the property of a topic option. */
function isTopicOptionRead(option: string): boolean {
  if (isNamedIn(users, option)) return true
  if (option in TIERING_PROPERTIES) return users.some(text => text.includes(`.${TIERING_PROPERTIES[option]}`))
  const value = option.includes('.') ? `\\['${option.replaceAll('.', '\\.')}'\\]` : `\\.${option}\\b`
  const properties = [...topicAccessors.matchAll(new RegExp(`(\\w+): [^:]*values${value}`, 'g'))].map(
    match => match[1]!,
  )
  const policy = option === 'cleanup.policy' ? ['cleanupPolicy'] : []
  return [...properties, ...policy].some(property => users.some(text => new RegExp(`\\b${property}\\b`).test(text)))
}

function isBrokerOptionRead(option: string): boolean {
  if (isNamedIn([...users, ...accessors], option)) return true
  // The default or a limit of a group option.
  const groupOption =
    GROUP_BOUNDS.find(([, min, max]) => min === option || max === option)?.[0] ?? option.replace(/^group\./, '')
  if (groupOption in groupOptions) return isNamedIn(users, groupOption)
  const defaultOf = Object.entries(topicOptions).filter(([, { synonyms }]) => synonyms.includes(option))
  return defaultOf.some(([topicOption]) => isTopicOptionRead(topicOption))
}

const tables: readonly (readonly [string, OptionTable, (option: string) => boolean])[] = [
  ['broker', brokerOptions, isBrokerOptionRead],
  ['topic', topicOptions, isTopicOptionRead],
  ['group', groupOptions, option => isNamedIn(users, option)],
  ['client metrics', clientMetricsOptions, option => isNamedIn(users, option)],
]

for (const [scope, table, isRead] of tables) {
  test(`something reads each ${scope} option that is marked as effective`, () => {
    const unread = Object.entries(table).flatMap(([name, { effective }]) =>
      effective === true && !isRead(name) ? [name] : [],
    )
    assert.deepEqual(unread, [], 'Read the option where it belongs, or mark it with effective: false.')
  })
}
