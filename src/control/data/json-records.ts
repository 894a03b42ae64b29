import type { RecordToProduce } from './data-types.js'
import type { Place } from './place.js'
import { RECORD_FIELDS } from './record-input.js'

const FIELDS = [...RECORD_FIELDS, 'keyBase64', 'valueBase64', 'headersBase64'] as const
/** JSON.stringify writes larger numbers with an exponent. */
const DIGITS_BELOW = 1e21
const DEPTH_MAX = 100

/** Converts records of a seed file or an HTTP request, which have no type for bytes. `recordsOf` checks the rest. */
export function recordsOfJson(given: unknown, place: Place): (RecordToProduce | string)[] {
  return place
    .list(given)
    .map((record, index) => (typeof record === 'string' ? record : recordOf(record, place.at(index))))
}

function recordOf(given: unknown, place: Place): RecordToProduce {
  const { keyBase64, valueBase64, headersBase64, ...rest } = place.fields(given, FIELDS)
  expectExactNumbers(rest, place, 0)
  const record: Record<string, unknown> = rest
  for (const [name, text] of Object.entries({ key: keyBase64, value: valueBase64 })) {
    if (text === undefined) continue
    if (name in record) throw place.error(`${name} and ${name}Base64 cannot be combined`)
    record[name] = decoded(text, place.at(`${name}Base64`))
  }
  if (headersBase64 !== undefined) {
    const headers = new Map(place.at('headers').entries(rest.headers ?? {}, '{ "source": "test" }'))
    const within = place.at('headersBase64')
    for (const [name, texts] of within.entries(headersBase64, '{ "id": "AAE=" }')) {
      if (headers.has(name)) throw within.at(name).error('this name is also in headers')
      headers.set(
        name,
        [texts].flat().map(text => decoded(text, within.at(name))),
      )
    }
    record.headers = Object.fromEntries(headers)
  }
  return record as unknown as RecordToProduce
}

function decoded(given: unknown, place: Place): Buffer | null {
  if (given === null) return null
  const text = typeof given === 'string' ? given.replace(/\s/g, '').replace(/==?$/, '') : null
  if (text === null || /[^\w+/-]/.test(text) || text.length % 4 === 1) throw place.error('expected Base64 text')
  return Buffer.from(text, 'base64')
}

/** The parser has rounded 64-bit integers. Writing them would silently change the data. */
function expectExactNumbers(value: unknown, place: Place, depth: number): void {
  if (typeof value === 'number') {
    const size = Math.abs(value)
    if (Number.isFinite(size) && (size <= Number.MAX_SAFE_INTEGER || size >= DIGITS_BELOW)) return
    throw place.error('this number cannot be kept exactly; give the whole key or value as a string')
  }
  if (typeof value !== 'object' || value === null) return
  if (depth > DEPTH_MAX) throw place.error(`more than ${DEPTH_MAX} levels; give the whole key or value as a string`)
  for (const [step, inner] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    expectExactNumbers(inner, place.at(step), depth + 1)
  }
}
