import {
  type AllowedTexts,
  ANY_TEXT,
  DATE_TEXT,
  EACH,
  type PathStep,
  TIME_TEXT,
  toCamelCase,
} from '../allowed-texts.js'
import { withoutNull } from './field-type.js'
import type { AvroLayout } from './layout.js'

export function avroAllowedTexts(root: AvroLayout, path: readonly PathStep[]): AllowedTexts {
  let layout = withoutNull(root)
  for (const step of path) {
    const { kind, members } = layout
    const named = (wanted: string) => members.find(({ name }) => name === wanted)
    let member = members[0]
    if (kind !== 'array' && (kind !== 'map' || step === EACH)) {
      if (typeof step !== 'string') return [ANY_TEXT]
      member = named(step) ?? named(toCamelCase(step))
    }
    if (member === undefined) return []
    layout = withoutNull(member.layout)
  }
  const { type, logical } = layout
  if (type.kind === 'enum') return type.symbols
  return [logical?.name === 'date' ? DATE_TEXT : logical?.name === 'time' ? TIME_TEXT : ANY_TEXT]
}
