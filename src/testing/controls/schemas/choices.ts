/** Validates the `EncodingOptions` of a call, and reads the schemas that they name. */
import { listed, type Place } from '../../../base/place.js'
import { FormatError } from '../../../serde/formats/format.js'
import type { PartChoice } from '../../../serde/record-codec.js'
import { type Part, PLAIN_FORMATS } from '../../../serde/types.js'
import type { GivenOptions } from '../data/encoding-input.js'
import { unwrapped } from './js-values.js'
import { detailsOf, readSchema, SCHEMA_FIELDS } from './schema-input.js'

export const PARTS = ['key', 'value'] as const
const FORMATS = ['auto', 'schema', ...PLAIN_FORMATS] as const

export interface Choice extends PartChoice {
  readonly version: number | null
  /** The option that requires a schema registry, if any. It is named in the error if there is no registry. */
  readonly registryOption: string | undefined
}

/** The chosen encoding of keys and of values; null if no option sets it. */
export type Choices = Readonly<Record<Part, Choice | null>>

/** Reads the encoding options, or rejects with TypeError. Paths are relative to `folder`; null forbids paths. */
export async function readChoices(options: GivenOptions, place: Place, folder: string | null): Promise<Choices> {
  const key = await readChoice(options, 'key', place, folder)
  return { key, value: await readChoice(options, 'value', place, folder) }
}

async function readChoice(
  options: GivenOptions,
  part: Part,
  place: Place,
  folder: string | null,
): Promise<Choice | null> {
  const given = (name: string): unknown => options[part + name]
  const at = (name: string): Place => place.at(part + name)
  const text = (name: string) => (given(name) === undefined ? undefined : at(name).text(given(name)))
  const [first, second] = ['Schema', 'Subject', 'Version', 'Message'].filter(name => given(name) !== undefined)
  if (first === undefined && given('Format') === undefined) return null
  const decoding = FORMATS.find(name => name === (given('Format') ?? 'schema'))
  if (decoding === undefined) throw at('Format').error(`expected one of ${listed(FORMATS)}`)
  if (first !== undefined && decoding !== 'schema' && decoding !== 'auto') {
    throw at(first).error(`cannot be combined with the format ${decoding}`)
  }
  if (first === 'Schema' && second !== undefined && second !== 'Message') {
    throw at(second).error(`cannot be combined with ${part}Schema`)
  }
  const fields = first === 'Schema' ? at(first).fields(detailsOf(unwrapped(given(first))), SCHEMA_FIELDS) : null
  const schema = fields === null ? undefined : (await readSchema(fields, at('Schema'), folder)).schema
  const message = text('Message')
  try {
    if (message !== undefined) schema?.indexesOf?.(message)
  } catch (error) {
    throw error instanceof FormatError ? at('Message').error(error.message) : error
  }
  const asksRegistry = schema === undefined && (first !== undefined || decoding === 'schema')
  return {
    decoding,
    schema,
    subject: text('Subject'),
    message,
    version: at('Version').integer(given('Version'), 1),
    registryOption: asksRegistry ? part + (first ?? 'Format') : undefined,
  }
}
