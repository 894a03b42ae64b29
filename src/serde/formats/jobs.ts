/** The registry's schema operations, packaged as jobs that can run on a worker thread. */
import { briefly, NOT_BRIEF } from './budget.js'
import {
  type Format,
  FormatError,
  loadFormat,
  type ParsedSchema,
  type ParseOptions,
  type SchemaRoles,
  type SchemaType,
  type TagChange,
} from './format.js'
import { TextCache } from './text-cache.js'

export interface JobSchema {
  /** A hash of the schema's type, text and references. */
  readonly key: string
  readonly type: SchemaType
  readonly text: string
  readonly options: ParseOptions
  /** The length of the text with its references. */
  readonly length: number
}

type Parse = (input: JobSchema) => ParsedSchema

const OPERATIONS = {
  summary: ({ text, recordName, fieldNames }: ParsedSchema) => ({ text, recordName, fieldNames }),
  messages: (schema: ParsedSchema) => schema.messages,
  normalized: (schema: ParsedSchema) => schema.normalized(),
  identity: (schema: ParsedSchema) => schema.identity?.() ?? schema.text,
  formatted: (schema: ParsedSchema, format: string) => schema.formatted(format),
  inlineTags: (schema: ParsedSchema) => schema.inlineTags(),
  withTags: (schema: ParsedSchema, changes: readonly TagChange[]) => schema.withTags(changes),
  incompatibilities: (reader: ParsedSchema, roles: SchemaRoles, writer: ParsedSchema) =>
    reader.incompatibilities(writer, roles),
}

export type JobName = keyof typeof OPERATIONS
export type JobArgument<Name extends JobName> = Parameters<(typeof OPERATIONS)[Name]>[1]
export type JobResult<Name extends JobName> = ReturnType<(typeof OPERATIONS)[Name]>

export interface SchemaJob {
  readonly operation: JobName
  readonly schema: JobSchema
  readonly argument: unknown
  /** For a compatibility check: the writer's schema. It has the same format as `schema`. */
  readonly writer: JobSchema | undefined
}

/** The result of a job, or the message of the FormatError that it threw. */
export type SchemaOutcome = { readonly result: unknown } | { readonly problem: string }

/** Runs jobs on the calling thread, and keeps the parsed schemas that were used last. */
export class SchemaJobs {
  readonly #parsed = new TextCache<ParsedSchema>()

  async run(job: SchemaJob): Promise<SchemaOutcome> {
    return runJob(job, this.#parser(await loadFormat(job.schema.type)))
  }

  /** Runs a job, but gives up and returns null if it needs more than a few milliseconds of work. */
  async runBriefly(job: SchemaJob): Promise<SchemaOutcome | null> {
    const parse = this.#parser(await loadFormat(job.schema.type))
    const outcome = briefly(() => runJob(job, parse))
    return outcome === NOT_BRIEF ? null : outcome
  }

  #parser(format: Format): Parse {
    return ({ key, text, options, length }) => {
      // Rank the strictness, so that a schema cached after stricter checks can be reused for a more lenient job.
      const checks = options.strict === true ? 2 : options.lenient === true ? 0 : 1
      return this.#parsed.get(key, checks) ?? this.#parsed.set(key, checks, length, format.parse(text, options))
    }
  }
}

function runJob({ operation, schema, argument, writer }: SchemaJob, parse: Parse): SchemaOutcome {
  try {
    return { result: Reflect.apply(OPERATIONS[operation], null, [parse(schema), argument, writer && parse(writer)]) }
  } catch (error) {
    if (error instanceof FormatError) return { problem: error.message }
    throw error
  }
}
