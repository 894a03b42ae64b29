/** See test/vectors/protobuf/README.md. */
import { readFileSync } from 'node:fs'
import { FormatError } from '#src/serde/formats/format.js'
import { protobufFormat } from '#src/serde/formats/protobuf/format.js'
import { tolerating } from '../../../../support/assertions/outcomes.js'
import type { SeededRandom } from '../../../../support/random.js'

export const { parse } = protobufFormat
export const vector = (name: string) => readFileSync(`test/vectors/protobuf/${name}`, 'utf8')
export const vectorLines = (name: string) =>
  vector(name)
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
export const proto3 = (declarations: string) => parse(`syntax = "proto3"; ${declarations}`)
export const refusal = (message: RegExp) => ({ name: 'FormatError', message })
export const times = (count: number, text: (number: number) => string) =>
  Array.from({ length: count }, (_, index) => text(index + 1)).join(' ')

/** Changes a byte, or removes or inserts a few. */
export function damaged(bytes: Buffer, random: SeededRandom): Buffer {
  const [at, from] = [random.below(bytes.length), random.below(bytes.length)]
  if (random.below(2) === 0) return Buffer.from(bytes).fill(random.below(256), at, at + 1)
  return Buffer.concat([
    bytes.subarray(0, at),
    bytes.subarray(from, from + random.below(8)),
    bytes.subarray(at + random.below(8)),
  ])
}

export function unlessRefused<T>(action: () => T): T | undefined {
  return tolerating(FormatError, action)
}
