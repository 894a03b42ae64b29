import { HttpError } from '../../../../base/http.js'
import { sortedBy } from '../../../../base/lists.js'
import { findOption } from '../../../../config/options.js'
import { readConfigWarnings } from '../../../../kafka-client/admin/config-warnings.js'
import { configResource } from '../../../../kafka-client/admin/configs.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { existingTopic } from '../messages/browsed-topic.js'
import { awaitBriefly } from '../waiting.js'
import type { ConfigListing, ConfigOption, ConfigType } from './types.js'

const ENTITIES: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"', nbsp: ' ' }

export async function readOptions(client: Client, type: ConfigType, name: string): Promise<ConfigListing> {
  await expectResource(client, type, name)
  const survey = new Survey(client)
  const own = await awaitBriefly(
    client,
    configResource(client, type, name).readDocumented(),
    'The broker does not respond.',
  )
  const all = type === 'cluster' ? withUnset(own, await optionsOfAnyBroker(survey)) : own
  const warnings = await readConfigWarnings(survey, type, name, all)
  const options = all.map(one => ({
    ...one,
    description: one.description && plainText(one.description),
    ...(warnings.has(one.name) && { warning: warnings.get(one.name)! }),
  }))
  return { options, gaps: survey.gaps }
}

async function expectResource(client: Client, type: ConfigType, name: string): Promise<void> {
  // The protocol addresses cluster defaults as a broker with an empty name, so only the cluster may lack a name.
  if ((type === 'cluster') !== (name === '')) {
    throw new HttpError(400, type === 'cluster' ? 'name: the cluster has none' : `name: expected that of a ${type}`)
  }
  if (type === 'topic') await existingTopic(client, name)
  if (type === 'broker' && !(await client.metadata([])).brokers.some(({ nodeId }) => String(nodeId) === name)) {
    throw new HttpError(404, `broker ${name} is not running`)
  }
}

async function optionsOfAnyBroker(survey: Survey): Promise<readonly ConfigOption[]> {
  const { client } = survey
  for (const { nodeId } of sortedBy((await client.metadata([])).brokers, broker => broker.nodeId)) {
    const reading = configResource(client, 'broker', String(nodeId)).readDocumented()
    const options = await survey.wait(reading, `Node ${nodeId} does not respond.`)
    if (options !== null) return options
  }
  return []
}

/**
 * Completes the cluster's config list. DescribeConfigs returns only the cluster-wide defaults that have been set, so
 * the unset options and the overridden values are taken from one broker's configs.
 */
function withUnset(set: readonly ConfigOption[], ofBroker: readonly ConfigOption[]): ConfigOption[] {
  const options = new Map(set.map(option => [option.name, option]))
  for (const option of ofBroker) {
    const below = [option, ...option.overridden]
      .filter(({ source }) => source === 'file' || source === 'default')
      .map(({ name, value, source }) => ({ name, value, source }))
    const own = options.get(option.name)
    if (own !== undefined) {
      options.set(option.name, { ...own, description: option.description, overridden: below })
    } else if (!option.isReadOnly && findOption('broker', option.name)?.mode !== 'per-broker') {
      const setting = below[0]?.name === option.name ? below.shift() : { value: null, source: 'default' }
      options.set(option.name, { ...option, ...setting, overridden: below })
    }
  }
  return sortedBy(options.values(), ({ name }) => name)
}

/** Removes the HTML from Apache Kafka's description of an option. Keeps placeholders such as <host>. */
export function plainText(html: string): string {
  return html
    .replace(/<\/?(?:p|br|ul|ol|li)\s?\/?>/g, ' ')
    .replace(/<\/?(?:code|a|b|i|em|strong|pre)(?: [^<>]*)?>/g, '')
    .replace(/&(lt|gt|amp|quot|nbsp);/g, (_, name: string) => ENTITIES[name]!)
    .replace(/\s+/g, ' ')
    .trim()
}
