import type { AnyOption, OptionRule, OptionScope } from './option.js'
import { optionsOf } from './options.js'
import { topicOptions } from './topic-options.js'
import { whyInapplicable } from './warnings.js'

const TITLES: readonly (readonly [OptionScope, string, string])[] = [
  ['broker', 'Broker configs', 'Set in the properties file, with `--override`, or with `KAFKA_` variables.'],
  ['topic', 'Topic configs', 'Set for one topic when it is created or later.'],
  ['group', 'Group configs', 'Set for one group.'],
  ['client-metrics', 'Client metrics configs', 'Set for one subscription.'],
]

/** Renders config/REFERENCE.md. */
export function renderReference(): string {
  const sections = TITLES.map(([scope, title, about]) => renderSection(scope, title, about))
  return `${INTRODUCTION}\n${sections.join('\n')}`
}

const INTRODUCTION = `# Configuration reference

All configs of Ottla. Names, types, defaults and validation are those of Apache Kafka. This page is generated from the
tables in \`src/config/\`.

Each line contains the name, the type, the default and the valid values. For broker configs it also says how they can
change: _at start_ requires a restart, _broker_ can change for one running broker, and _cluster_ can change for one
running broker or for all of them. A config that is not effective yet is validated, stored and shown. If it is set to
anything but its default, the broker logs a warning.

The value 9223372036854775807 of a LONG config means "no limit". Only some configs can be set for one listener, as
\`listener.name.<listener in lower case>.<config>\`: \`max.connections\`, \`max.connection.creation.rate\`,
\`connections.max.reauth.ms\`, \`ssl.*\`, and \`sasl.*\` except \`sasl.mechanism.*\`.
`

const GROUPS: readonly (readonly [AnyOption['effective'] | 'never', string])[] = [
  [true, 'effective'],
  ['partly', 'partly effective'],
  ['never', 'not applicable'],
  [false, 'not effective yet'],
]

function renderSection(scope: OptionScope, title: string, about: string): string {
  const options = Object.entries(optionsOf(scope)).sort(([a], [b]) => (a < b ? -1 : 1))
  const groups = GROUPS.flatMap(([effective, heading]) => {
    const lines = options
      .filter(([name, option]) => (whyInapplicable(name) === null ? option.effective : 'never') === effective)
      .map(line => renderOption(scope, ...line))
    return lines.length === 0 ? [] : [`### ${title}: ${heading} (${lines.length})\n\n${lines.join('\n')}\n`]
  })
  return `## ${title}\n\n${about}\n\n${groups.join('\n')}`
}

function renderOption(scope: OptionScope, name: string, option: AnyOption): string {
  const facts = [option.type, defaultOf(option), validOf(option), scope === 'broker' ? changesOf(option) : '']
  return `- ${code(name)}: ${facts.filter(fact => fact !== '').join('; ')}. ${aboutOf(scope, name, option)}`
}

function code(text: string): string {
  return `\`${text}\``
}

function defaultOf(option: AnyOption): string {
  if (option.required) return '_must be set_'
  if (option.varyingDefault !== null) return `default ${option.varyingDefault}`
  if (option.defaultText === null) return 'no default'
  return option.defaultText === '' ? 'default empty' : `default ${code(option.defaultText)}`
}

function changesOf(option: AnyOption): string {
  if (option.dynamicOnly) return '_cluster_, never at start'
  return { 'read-only': '_at start_', 'per-broker': '_broker_', 'cluster-wide': '_cluster_' }[option.mode]
}

function aboutOf(scope: OptionScope, name: string, option: AnyOption): string {
  const others = option.synonyms.filter(synonym => synonym !== name).map(code)
  const reason = whyInapplicable(name)
  const notes = [
    option.doc,
    ...(reason === null ? [] : [`No effect: ${reason}.`]),
    ...(option.note === null ? [] : [`Supported: ${option.note}.`]),
    ...(others.length === 0 ? [] : [`${scope === 'broker' ? 'See also' : 'Default from'}: ${others.join(', ')}.`]),
    ...topicsOf(scope, name),
    ...(option.type === 'PASSWORD' ? ['Secret.'] : []),
    ...(option.internal ? ['Internal.'] : []),
  ]
  return notes.join(' ')
}

/** The topic options whose default is this broker option. */
function topicsOf(scope: OptionScope, name: string): readonly string[] {
  if (scope !== 'broker') return []
  const topics = Object.entries(topicOptions).filter(([, option]) => option.synonyms[0] === name)
  return topics.map(([topic]) => `Default of topics' ${code(topic)}.`)
}

function validOf(option: AnyOption): string {
  if (option.rule !== null) return validByRule(option.rule)
  if (option.type === 'BOOLEAN') return 'true, false'
  return option.type === 'CLASS' ? "one of Kafka's own classes" : ''
}

function validByRule(rule: OptionRule): string {
  switch (rule.rule) {
    case 'range':
      return rule.max === null ? `${rule.min} and more` : `${rule.min} to ${rule.max}`
    case 'one-of':
      return `${rule.values.join(', ')}${rule.ignoreCase ? ' (in any case)' : ''}`
    case 'non-empty':
      return 'not empty'
    case 'list':
      return [...(rule.of === null ? [] : [rule.of.join(', ')]), ...(rule.mayBeEmpty ? [] : ['not empty'])].join('; ')
    case 'gzip-level':
      return '1 to 9, or -1'
    case 'throttled-replicas':
      return '`partition:broker,...` or `*`'
    case 'voters':
      return '`id@host:port,...`'
    case 'bootstrap-servers':
      return '`host:port,...`'
    case 'share-offset-reset':
      return 'earliest, latest, `by_duration:PnDTnHnMn.nS`'
  }
}
