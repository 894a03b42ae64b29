/** Builds the record codec from the flags that codec-flags.ts defines. */
import { HttpError } from '../../../base/http.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import { FormatError } from '../../../serde/formats/format.js'
import { type PartChoice, RecordCodec } from '../../../serde/record-codec.js'
import { refusesEncoding } from '../../../serde/registry/encryption.js'
import { findSchema } from '../../../serde/registry/register.js'
import { nullFor } from '../../../serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '../../../serde/registry/schema-lookup.js'
import { listVersions } from '../../../serde/registry/subjects.js'
import { readSchemaFile, type SchemaFile } from '../../../serde/schema-files.js'
import type { Decoding, Part } from '../../../serde/types.js'
import type { AdminSession } from '../session.js'

export interface CodecFlags {
  readonly keyFormat?: Decoding
  readonly valueFormat?: Decoding
  readonly keySchema?: string
  readonly valueSchema?: string
  readonly keySubject?: string
  readonly valueSubject?: string
  readonly keyMessage?: string
  readonly valueMessage?: string
  readonly protoPath?: readonly string[]
  /** The value of --registry; false for --no-registry. */
  readonly registry?: string | false
  /** Only `produce` has this flag. */
  readonly allowUnencrypted?: boolean
}

interface FileChoice extends PartChoice {
  readonly file: SchemaFile | undefined
}

const PARTS = ['key', 'value'] as const

/** Whether the user has asked for formats or schemas. Otherwise a command reads and prints the bytes as they are. */
export function wantsCodec(session: AdminSession, flags: CodecFlags): boolean {
  return session.target.namesRegistry || flags.protoPath !== undefined || PARTS.some(part => isChosen(flags, part))
}

/** Whether an option names the format or the schema of keys, or of values. */
function isChosen(flags: CodecFlags, part: Part): boolean {
  return (['Format', 'Schema', 'Subject', 'Message'] as const).some(name => flags[`${part}${name}`] !== undefined)
}

/** Caches the parsed choices, so that a command reads its schema files once and not for each topic. */
const shared = new WeakMap<CodecFlags, ReturnType<typeof readChoices>>()

/** Opens the codec for reading a topic. It uses any configured registry, even if `wantsCodec` is false. */
export async function codecOf(session: AdminSession, flags: CodecFlags, topic: string): Promise<RecordCodec> {
  const registry = await session.registry()
  if (!shared.has(flags)) shared.set(flags, readChoices(flags, registry !== null))
  const { parsed, ...choices } = await shared.get(flags)!
  return new RecordCodec(topic, new SchemaLookup(registry, parsed), {
    ...choices,
    trustsFiles: flags.registry === false,
  })
}

/**
 * Opens the codec for `produce`. If the user's schema file is registered under the topic's subject, each record gets
 * its schema id. Consumers that use the registry could not decode a record without one.
 */
export async function openWritingCodec(session: AdminSession, flags: CodecFlags, topic: string): Promise<RecordCodec> {
  const registry = await session.registry()
  const { parsed, ...choices } = await readChoices(flags, registry !== null)
  const lookup = new SchemaLookup(registry, parsed, { allowsUnencrypted: flags.allowUnencrypted ?? false })
  for (const part of PARTS) {
    const { file, decoding } = choices[part]
    const subject = `${topic}-${part}`
    // Binary formats are exempt, because their bytes may be encrypted already.
    const isPlain = decoding === 'json' || decoding === 'text'
    if (isPlain && !flags.allowUnencrypted && (await hasEncryptionRule(lookup.fork(), subject))) {
      throw new Failure(
        `the subject ${subject} has an encryption rule, but --${part}-format ${decoding} would write the ${part}s ` +
          'unencrypted. To accept that, add --allow-unencrypted',
      )
    }
    if (registry === null || file === undefined) continue
    const schemaId = (await findSchema(registry, subject, file))?.id
    if (schemaId === undefined && (await listVersions(registry, subject, false).catch(nullFor(404)))?.length) {
      const path = flags[`${part}Schema`]
      throw new Failure(
        `${path} is no version of the subject ${subject}. Register it with \`ottla schemas register ${subject} ` +
          `${path}\`, or add --no-registry to write ${part}s without a schema id`,
      )
    }
    const registered = schemaId === undefined ? undefined : await lookup.byId(schemaId, subject)
    const schema = registered !== undefined && refusesEncoding(registered) ? registered : file.schema
    choices[part] = { ...choices[part], schema, schemaId }
  }
  return new RecordCodec(topic, lookup, choices)
}

/** Returns false if the registry does not tell, because a user who names a plain format does not depend on it. */
async function hasEncryptionRule(lookup: SchemaLookup, subject: string): Promise<boolean> {
  try {
    return refusesEncoding((await lookup.latest(subject)).schema)
  } catch (error) {
    if (error instanceof HttpError || error instanceof FormatError) return false
    throw error
  }
}

async function readChoices(flags: CodecFlags, hasRegistry: boolean) {
  if (flags.protoPath !== undefined && (flags.keySchema ?? flags.valueSchema) === undefined) {
    throw usage('--proto-path needs --key-schema or --value-schema')
  }
  const key = await readChoice(flags, 'key', hasRegistry)
  return { key, value: await readChoice(flags, 'value', hasRegistry), parsed: new SchemaCache() }
}

async function readChoice(flags: CodecFlags, part: Part, hasRegistry: boolean): Promise<FileChoice> {
  const [file, subject, message] = [flags[`${part}Schema`], flags[`${part}Subject`], flags[`${part}Message`]]
  const decoding = flags[`${part}Format`]
  const given = (file && 'schema') ?? (subject && 'subject') ?? (message && 'message')
  if (given && decoding !== undefined && decoding !== 'auto' && decoding !== 'schema') {
    throw usage(`--${part}-${given} cannot be used with --${part}-format ${decoding}`)
  }
  if (file && subject) throw usage(`--${part}-schema cannot be used with --${part}-subject`)
  if (!file && !hasRegistry && (given || decoding === 'schema')) {
    const flag = `--${part}-${given ?? 'format schema'}`
    throw usage(`${flag} needs --registry URL${subject ? '' : ` or --${part}-schema FILE`}`)
  }
  const read = file ? await schemaIn(file, flags, part) : undefined
  return { decoding, file: read, schema: read?.schema, subject, message }
}

async function schemaIn(file: string, flags: CodecFlags, part: Part): Promise<SchemaFile> {
  const message = flags[`${part}Message`]
  try {
    const read = await readSchemaFile(file, { importPaths: flags.protoPath })
    const { schema } = read
    if (message !== undefined && schema.type !== 'PROTOBUF') throw usage(`--${part}-message is only for Protobuf`)
    // `indexesOf` throws for an unknown Protobuf message name, so a typo is reported before any record is read.
    if (message !== undefined) schema.indexesOf?.(message)
    return read
  } catch (error) {
    throw error instanceof FormatError ? usage(`--${part}-schema: ${error.message}`) : error
  }
}
