/** Finds options that are accepted but do not apply, so that the commands and the console can say so. */

import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { NO_EFFECT_TAG } from '#protocol/ottla/no-effect-tag.js'
import { ascending, entryOf } from '../../base/lists.js'
import { CONFIG_SOURCES } from '../../config/describe.js'
import { abridged } from '../../runtime/text.js'
import type { Client } from '../client.js'
import { type ConfigEntry, type ConfigTargetType, RESOURCE_TYPES } from './configs.js'
import { Survey } from './survey.js'

export interface ConfigWarning {
  readonly kind: 'no effect' | 'overridden'
  /** A sentence that names the option. */
  readonly text: string
}

type Setting = Pick<ConfigEntry, 'name' | 'value' | 'source'>

/**
 * Returns a warning, by option name, for each setting of a resource that has no effect in Ottla, and for each cluster
 * default that a per-broker value overrides. The settings may also be planned ones.
 */
export async function readConfigWarnings(
  survey: Survey,
  type: ConfigTargetType,
  resourceName: string,
  settings: readonly Setting[],
): Promise<Map<string, ConfigWarning>> {
  const warnings = new Map<string, ConfigWarning>()
  if (settings.length === 0) return warnings
  const byName = new Map(settings.map(setting => [setting.name, setting]))
  const answers = await describeAtBrokers(survey, type, resourceName, [...byName.keys()])

  const overrides = new Map<string, string[]>()
  for (const { resourceName: broker, configs } of type === 'cluster' ? answers.flatMap(one => one.results) : []) {
    for (const { name, value, configSource } of configs) {
      const setting = byName.get(name)
      if (configSource !== CONFIG_SOURCES.dynamicBroker || setting?.source !== 'cluster') continue
      if (value === null || value !== setting.value) entryOf(overrides, name, () => []).push(broker)
    }
  }
  for (const [name, brokers] of overrides) {
    const where = `broker${brokers.length > 1 ? 's' : ''} ${abridged(brokers)}`
    const remedy = `ottla configs unset --broker ${brokers.length > 1 ? '<id>' : brokers[0]} ${name}`
    const text = `The cluster default of ${name} does not apply to ${where}, because a per-broker value overrides it. To remove that value, run: ${remedy}`
    warnings.set(name, { kind: 'overridden', text })
  }

  const reports = answers.flatMap(one => NO_EFFECT_TAG.read(one) ?? [])
  for (const { name, reason, mayApplyAtStart } of reports[0]?.options ?? []) {
    // Warn only if all brokers ignore the config. A cluster-wide default may be for a listener that only some have.
    if (!reports.every(({ options }) => options.some(one => one.name === name))) continue
    const source = byName.get(name)?.source
    if (mayApplyAtStart && source !== 'broker' && source !== 'cluster') continue
    const text = `${name} has no effect on Ottla nodes${reason === null ? '' : `: ${reason}`}.`
    warnings.set(name, { kind: 'no effect', text })
  }
  return warnings
}

/**
 * Sends DescribeConfigs for a resource. For cluster-wide defaults, it asks each broker for its own configs, because
 * only some brokers may run Ottla or override the default.
 */
async function describeAtBrokers(survey: Survey, type: ConfigTargetType, resourceName: string, keys: string[]) {
  const { client } = survey
  const requestFor = (name: string) => ({
    resources: [{ resourceType: RESOURCE_TYPES[type], resourceName: name, configurationKeys: keys }],
    ...NO_EFFECT_TAG.request,
  })
  if (type === 'topic' || type === 'group') {
    const answer = await survey.wait(client.toAny(DescribeConfigs, requestFor(resourceName)), 'No broker responds.')
    return answer === null ? [] : [answer]
  }
  const ids = type === 'broker' ? [Number(resourceName)] : (await client.metadata([])).brokers.map(one => one.nodeId)
  const answers = await Promise.all(ascending(ids).map(id => survey.ask(id, DescribeConfigs, requestFor(String(id)))))
  return answers.filter(answer => answer !== null)
}

/** Returns the warnings about the configs with which a topic was created. */
export async function readTopicWarnings(
  client: Client,
  topic: string,
  configs: readonly (readonly [name: string, value: string])[],
): Promise<string[]> {
  const settings = configs.map(([name, value]) => ({ name, value, source: 'topic' }))
  const warnings = await readConfigWarnings(new Survey(client), 'topic', topic, settings)
  return [...warnings.values()].map(({ text }) => text)
}
