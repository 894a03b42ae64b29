import { createHash } from 'node:crypto'
import type { Logger } from '../../../runtime/ports.js'
import {
  FormatError,
  isSchemaType,
  type ParsedSchema,
  type SchemaRoles,
  type TagChange,
} from '../../../serde/formats/format.js'
import {
  type JobArgument,
  type JobName,
  type JobResult,
  type JobSchema,
  type SchemaJob,
  SchemaJobs,
  type SchemaOutcome,
} from '../../../serde/formats/jobs.js'
import { TextCache } from '../../../serde/formats/text-cache.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import { type Referrer, resolveReferences } from './references.js'

/** A job always runs on the worker thread if its schemas and references together are longer than this. */
const BRIEF_LENGTH_MAX = 32_768

/** How strictly a schema is checked. Each level includes the lower ones. See ParseOptions. */
export const Checks = { LENIENT: 0, NORMAL: 1, STRICT: 2 } as const
export type Checks = (typeof Checks)[keyof typeof Checks]

export interface UnparsedSchema extends Referrer {
  readonly schemaType: string
  readonly schema: string
}

/** Runs jobs on a worker thread. `attempt` rejects if the thread cannot start or has failed. */
export interface SchemaThread {
  attempt(job: SchemaJob): Promise<SchemaOutcome>
}

/** A validated schema. Its methods mirror ParsedSchema's, but may run on a worker thread. Errors are FormatError. */
export interface CheckedSchema extends Pick<ParsedSchema, 'type' | 'text' | 'recordName' | 'fieldNames'> {
  readonly input: JobSchema
  messages(): Promise<readonly string[]>
  normalized(): Promise<string>
  /** Returns a canonical text that is the same for equivalent Avro schemas. For other formats, returns `text`. */
  identity(): Promise<string>
  formatted(format: string): Promise<string>
  inlineTags(): Promise<TagChange[]>
  withTags(changes: readonly TagChange[]): Promise<string>
  /** Lists why this schema cannot read the data of `writer`. Both schemas must have the same type. */
  incompatibilities(writer: CheckedSchema, roles: SchemaRoles): Promise<string[]>
}

/**
 * Parses schemas, with an LRU cache. The key hashes the schema and its references, so entries never become stale.
 *
 * The largest schemas take a second to parse or compare, so jobs run on a worker thread. Short schemas are first tried
 * on the event loop, but only for a few milliseconds, because even a short schema can be expensive.
 */
export class ParsedSchemas {
  readonly #checked = new TextCache<CheckedSchema>()
  readonly #jobs = new SchemaJobs()
  readonly #thread: SchemaThread | undefined
  readonly #logger: Logger | undefined
  #hasWarned = false

  /** `thread` is the worker for expensive jobs. Without it, all jobs run on the event loop. */
  constructor(thread?: SchemaThread, logger?: Logger) {
    this.#logger = logger
    this.#thread = thread
  }

  /** Parses a schema with its references, or takes it from the cache. Rejects with FormatError. */
  async parse(state: RegistryState, source: UnparsedSchema, checks: Checks = Checks.LENIENT): Promise<CheckedSchema> {
    const { schemaType: type, schema: text } = source
    if (!isSchemaType(type)) throw new FormatError(`Invalid schema type ${type}`)
    const references = resolveReferences(state, source)
    const all = JSON.stringify([type, text, references])
    const key = createHash('sha256').update(all).digest('binary')
    const known = this.#checked.get(key, checks)
    if (known !== undefined) return known
    const options = { references, lenient: checks === Checks.LENIENT, strict: checks === Checks.STRICT }
    const input = { key, type, text, options, length: all.length }
    return this.#checked.set(key, checks, input.length, {
      ...(await this.#run('summary', input)),
      type,
      input,
      messages: () => this.#run('messages', input),
      normalized: () => this.#run('normalized', input),
      identity: () => this.#run('identity', input),
      formatted: format => this.#run('formatted', input, format),
      inlineTags: () => this.#run('inlineTags', input),
      withTags: changes => this.#run('withTags', input, changes),
      incompatibilities: (writer, roles) => this.#run('incompatibilities', input, roles, writer.input),
    })
  }

  async #run<Name extends JobName>(
    operation: Name,
    schema: JobSchema,
    argument?: JobArgument<Name>,
    writer?: JobSchema,
  ): Promise<JobResult<Name>> {
    const job = { operation, schema, argument, writer }
    const isShort = schema.length + (writer?.length ?? 0) <= BRIEF_LENGTH_MAX
    const outcome =
      (isShort ? await this.#jobs.runBriefly(job) : null) ??
      (await this.#thread?.attempt(job).catch(error => this.#warnOnce(error))) ??
      (await this.#jobs.run(job))
    if ('problem' in outcome) throw new FormatError(outcome.problem)
    return outcome.result as JobResult<Name>
  }

  #warnOnce(err: unknown): void {
    const message = 'a worker thread failed: large schemas are handled on the event loop, which delays other clients'
    if (!this.#hasWarned) this.#logger?.warn({ err }, message)
    this.#hasWarned = true
  }
}
