import assert from 'node:assert/strict'
import { check, part, type SuiteContext, step } from '../../harness/checks.js'
import { choices, text, toggle, UsageError } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { requireJava } from '../cache.js'
import { allowedDifferences } from './allowed.js'
import { brokerFor } from './brokers.js'
import { type Comparison, compare, report } from './compare.js'
import { assertRecorded, howToRecord, readRecording, setupOf, writeRecording } from './recording.js'
import { PART_NAMES, type ScriptName, script } from './script.js'

const SCRIPTS = ['plain', 'secured'] as const

export const suite = defineSuite({
  about:
    'Sends the same requests to Ottla and to Apache Kafka, and compares the responses. The long form also checks that\n' +
    "the recorded responses are still Kafka's. With a running broker, secured parts run only if --only names them.",
  flags: {
    only: choices(PART_NAMES, 'only run these scripts or parts; a part needs a live Kafka'),
    short: toggle("fewer random transactions and single permissions, compared with Kafka's recorded responses"),
    record: toggle("run the short form with a live Kafka, and record Kafka's responses"),
    ottla: text('HOST:PORT', 'use this running Ottla'),
    kafka: text('HOST:PORT', 'use this running Kafka'),
  },
  install: requireJava,
  async run(parent, { flags }) {
    const isAttached = (flags.ottla ?? flags.kafka) !== undefined
    const chosen = flags.only ?? (isAttached ? ['plain'] : SCRIPTS)
    const isRecordable = flags.kafka === undefined && chosen.every(one => SCRIPTS.includes(one as ScriptName))
    if (flags.record && !isRecordable) throw new UsageError('--record needs whole scripts and a Kafka of its own')

    const results: Comparison[] = []
    for (const name of SCRIPTS) {
      const steps = script(name, chosen, flags.short || flags.record)
      if (steps.length === 0) continue
      await part(parent, name, async context => {
        const ottla = await brokerFor(context, name, 'ottla', flags.ottla)
        await step(context, 'the script comes to its end', async () => {
          if (flags.record) {
            results.push(await compare(steps, ottla, await brokerFor(context, name, 'kafka'), { setup: setupOf(name) }))
            writeRecording(name, results.at(-1)!.responses)
          } else if (flags.short && isRecordable) {
            const recording = { setup: setupOf(name), responses: readRecording(name) }
            const advise = (error: Error) => assert.fail(`${error.message}\n${howToRecord(name)}`)
            results.push(await compare(steps, ottla, '', recording).catch(advise))
          } else {
            results.push(await compare(steps, ottla, await brokerFor(context, name, 'kafka', flags.kafka)))
          }
        })
      })
      if (isRecordable && !isAttached && !flags.short && !flags.record) await checkRecording(parent, name)
    }

    if (results.length === 0) return
    await check(parent, "the responses equal Kafka's, apart from the allowed differences", () => {
      const same = results.reduce((sum, result) => sum + result.same, 0)
      const differences = results.flatMap(result => result.differences)
      assert.ok(report(same, differences, allowedDifferences) === 0, 'see the differences above')
    })
  },
})

/**
 * Checks that Kafka still gives the recorded responses. The requests also go to Ottla, as they do with `--record`, so
 * that Kafka receives them at the same pace as during the recording.
 */
function checkRecording(parent: SuiteContext, name: ScriptName): Promise<void> {
  return part(parent, name, context =>
    check(context, 'Kafka still gives the recorded responses', async () => {
      const [ottla, kafka] = [await brokerFor(context, name, 'ottla'), await brokerFor(context, name, 'kafka')]
      const { responses } = await compare(script(name, [name], true), ottla, kafka, { setup: setupOf(name) })
      assertRecorded(name, responses)
    }),
  )
}
