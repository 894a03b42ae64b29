import assert from 'node:assert/strict'
import { check, temporaryFolder } from '../../harness/checks.js'
import { toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { descriptionsPart } from './descriptions.js'
import { jaasPart } from './jaas.js'
import { oauthPart } from './oauth.js'
import type { Outcome, Part } from './part.js'
import { saslMessagesPart } from './sasl-messages.js'
import { tlsPart } from './tls/part.js'
import { toolsPart } from './tools.js'

const PARTS: Readonly<Record<string, Part>> = {
  tls: tlsPart,
  jaas: jaasPart,
  oauth: oauthPart,
  sasl: saslMessagesPart,
  tools: toolsPart,
  descriptions: descriptionsPart,
}

export const suite = defineSuite({
  about:
    "Gives the same settings, files and commands to Apache Kafka's code and to Ottla. Each difference needs a listed reason.",
  parts: PARTS,
  flags: { verbose: toggle('also print the results that are equal or explained') },
  async run(context, { flags, parts }) {
    for (const name of parts) {
      await check(context, `${name}: Ottla does what Kafka does, apart from the explained differences`, async () => {
        const outcomes = await PARTS[name]!.run(temporaryFolder(context, `setups-${name}`))
        return judge(PARTS[name]!, outcomes, flags.verbose)
      })
    }
  },
})

/**
 * Throws if Ottla and Kafka differ in a way that `explained` does not cover.
 * Otherwise returns how often each explanation applied.
 */
function judge({ explained }: Part, outcomes: readonly Outcome[], isVerbose: boolean): string {
  assert.ok(outcomes.length > 0, 'the part has compared nothing')
  const different = outcomes.filter(({ kafka, ottla }) => kafka !== ottla)
  const reasons = different.map(({ name, ottla }) =>
    explained.find(one => one.name.test(name) && one.ottla.test(ottla)),
  )
  const failed = different.filter((_, at) => reasons[at] === undefined)
  const lines = [...new Set(explained.map(({ reason }) => reason))].map(reason => {
    const count = reasons.filter(one => one?.reason === reason).length
    return `${count === 0 ? 'never seen' : `explained ${count} times`}: ${reason}`
  })
  const equal = outcomes.length - different.length
  lines.push(`${equal} equal, ${different.length - failed.length} explained, ${failed.length} failed`)
  if (isVerbose) for (const outcome of outcomes) console.log(describe(outcome))
  assert.ok(failed.length === 0, [...failed.map(describe), ...lines].join('\n'))
  return lines.join('\n')
}

function describe({ name, kafka, ottla, details }: Outcome): string {
  return `${name}\n${`Kafka ${kafka}\nOttla ${ottla}\n${details ?? ''}`.trimEnd().replace(/^/gm, '  ')}`
}
