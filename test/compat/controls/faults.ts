/** The cases of faults.json have the same outcome in each language. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FaultOptions } from '#src/testing/controls/faults/fault-types.js'
import { runOrThrow } from '../../harness/process.js'
import { succeeds } from '../../support/assertions/outcomes.js'
import { classpathFlags, compatDirectory } from '../broker.js'
import { compileJava, kafkaClasspath } from '../java.js'
import { confluentPython } from '../suites/confluent.js'
import { PATIENT, withKafkajs } from './kafkajs.js'
import type { Checks, StartedNodes } from './started-node.js'

interface Case {
  readonly name: string
  readonly fault: FaultOptions
  /** The filter that gets the name of the case's topic and group. Default: topic. */
  readonly filter?: 'topic' | 'group'
  readonly fails?: boolean
  readonly consumes?: boolean
}

interface Outcome {
  readonly tookMs: number
  readonly failed: boolean
  readonly consumed: string | null
  readonly hits: number
  readonly records: unknown
}

export const JAVA_FLAGS = ['-ea', '-Xmx256M', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
const cwd = join(compatDirectory, 'controls')
const cases = (): Case[] => JSON.parse(readFileSync(join(cwd, 'faults.json'), 'utf8'))

function expectOutcomes(outcomes: readonly Outcome[]): void {
  assert.equal(outcomes.length, cases().length)
  for (const [index, { name, fault, fails = false, consumes }] of cases().entries()) {
    const { tookMs, ...outcome } = outcomes[index]!
    const records = fails ? [] : [{ key: null, value: 'tea' }]
    assert.deepEqual(
      { name, ...outcome },
      { name, failed: fails, consumed: consumes ? 'tea' : null, hits: fault.times, records },
    )
    assert.ok(tookMs >= (fault.noResponse ? 1000 : Number(fault.delay ?? 0)), `${name} took only ${tookMs} ms`)
  }
}

async function overHttp(nodes: StartedNodes, command: string, args: readonly string[]): Promise<void> {
  const { bootstrap, url } = await nodes.single(['--dev', '--controls'])
  const { stdout } = await runOrThrow(command, [...args, bootstrap, url], { cwd })
  expectOutcomes(
    stdout
      .split('\n')
      .filter(line => line.startsWith('{'))
      .map(line => JSON.parse(line)),
  )
}

export const faultChecks: Checks = {
  'faults over HTTP from Python': async nodes => overHttp(nodes, await confluentPython(), ['-B', 'faults.py']),
  'librdkafka commits no transaction without its record after it has aborted a retry': async nodes => {
    const { bootstrap, url } = await nodes.single(['--dev', '--controls'])
    const { stdout } = await runOrThrow(await confluentPython(), ['-B', 'aborted-retry.py', bootstrap, url], { cwd })
    const { committed, records }: { committed: string[]; records: unknown } = JSON.parse(stdout)
    assert.deepEqual(
      records,
      committed.map(value => ({ key: null, value })),
    )
    assert.equal(committed.at(-1), 'third', 'the producer goes on')
  },
  'faults over HTTP from Java': async nodes => {
    const classpath = await compileJava('controls', [join(cwd, 'Faults.java')], await kafkaClasspath())
    await overHttp(nodes, 'java', [...JAVA_FLAGS, ...classpathFlags(classpath), 'Faults'])
  },
  'faults from JavaScript': () =>
    withKafkajs(async (kafka, { send, consume }) => {
      const outcomes: Outcome[] = []
      for (const { name: topic, fault: options, filter = 'topic', consumes } of cases()) {
        await kafka.createTopics([topic])
        const fault = kafka.fault({ ...options, [filter]: topic })
        const startedAt = performance.now()
        // After a timeout, kafkajs retries on the same connection. That stays silent until the fault is removed.
        const onTimeout = (): void => {
          if (options.noResponse && fault.hits > 0) fault.remove()
        }
        const failed = !(await succeeds(send(topic, [{ value: 'tea' }], onTimeout)))
        const tookMs = performance.now() - startedAt
        const values = consumes ? await consume(topic, topic, true) : []
        if (consumes) await kafka.consumed(topic, PATIENT)
        outcomes.push({
          tookMs,
          failed,
          consumed: values[0] ?? null,
          hits: fault.hits,
          records: await kafka.records(topic),
        })
        fault.remove()
      }
      expectOutcomes(outcomes)
    }),
}
