/** Stores Kafka's responses to the short scripts, so that the short form of the suite needs no running Kafka. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { compatDirectory, oracleVersion } from '../broker.js'
import { OPTIONS } from './brokers.js'
import type { ScriptName } from './script.js'

const LINES_SHOWN = 5

const pathOf = (name: ScriptName) => join(compatDirectory, 'ask', 'recorded', `${name}.jsonl.gz`)

export const howToRecord = (name: ScriptName) => `To record Kafka again: npm run compat -- ask --record --only ${name}`

/** Returns the broker configs and the Kafka version. A recording is valid only while both stay the same. */
export function setupOf(name: ScriptName): unknown {
  return { options: OPTIONS[name], kafka: oracleVersion() }
}

export function readRecording(name: ScriptName): string {
  return gunzipSync(readFileSync(pathOf(name))).toString()
}

export function writeRecording(name: ScriptName, responses: string): void {
  writeFileSync(pathOf(name), gzipSync(withoutRequestObjects(responses), { level: 9 }))
}

export function assertRecorded(name: ScriptName, responses: string): void {
  const [recorded, live] = [readRecording(name).split('\n'), withoutRequestObjects(responses).split('\n')]
  const stale = live.flatMap((line, at) => (line === recorded[at] ? [] : [`was ${recorded[at]}\nnow ${line}`]))
  assert.ok(stale.length === 0, [howToRecord(name), ...stale.slice(0, LINES_SHOWN)].join('\n'))
}

/** Removes Kafka's request objects from its error messages. Their ports and memory addresses differ in each run. */
function withoutRequestObjects(responses: string): string {
  return responses.replace(/"Request Request\((?:[^"\\]|\\.)*"/g, '"Request Request(...)"')
}
