/** The outcomes of real runs on Apache Kafka, one file for each story. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { compatDirectory, oracleVersion } from '../broker.js'
import { versions } from '../versions.js'
import type { Outcome } from './outcome.js'
import { brokerConfigsOf, type Story } from './story.js'

const pathOf = ({ name }: Story) => join(compatDirectory, 'ordinary', 'recorded', `${name}.json`)

/** A recording is valid only while all of this stays the same. */
function setupOf(story: Story): object {
  const { kafkajs, recordedConfluentKafka: librdkafka } = versions
  const { nodes, tls = false } = story
  return { kafka: oracleVersion(), kafkajs, librdkafka, nodes, tls, configs: brokerConfigsOf(story) }
}

/** Throws if the recording is missing, or was made with other versions or configs. */
export function readRecording(story: Story): Outcome {
  const recording = existsSync(pathOf(story)) ? JSON.parse(readFileSync(pathOf(story), 'utf8')) : null
  if (isDeepStrictEqual(recording?.setup, setupOf(story))) return recording.outcome
  throw new Error(`Kafka's outcome is missing or stale: npm run compat -- ordinary --record --only ${story.name}`)
}

export function writeRecording(story: Story, outcome: Outcome): void {
  writeFileSync(pathOf(story), `${JSON.stringify({ setup: setupOf(story), outcome }, null, 2)}\n`)
}
