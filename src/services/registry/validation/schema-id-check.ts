/**
 * Validates schema ids on produce, like Confluent Server. A non-null key or value must begin with the byte 0 and a
 * schema id. The id must be in the subject given by the topic's subject name strategy. The payload is not checked.
 */

import { readInt32, recordsCount } from '#protocol/records/batch.js'
import { INFLATED_AT_ONCE_BYTES_MAX } from '#protocol/records/compression/compression.js'
import { InvalidRecordError, type RecordError } from '#protocol/records/error.js'
import { openRecords } from '#protocol/records/reader.js'
import { readRecord, recordCursor } from '#protocol/records/record.js'
import {
  cannotValidate,
  type Later,
  type SchemaCheck,
  type SchemaCheckedBatch,
} from '../../../replication/produce/schema-check.js'
import { FormatError } from '../../../serde/formats/format.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import { qualify } from '../../../serde/registry/state/subject-name.js'
import type { Part } from '../../../serde/types.js'
import type { CheckedSchema } from '../operations/parsed-schemas.js'
import type { TopicLog } from '../store/topic-log.js'

const PREFIX_BYTES = 5
/** The check of a batch ends after this many invalid records. */
const RECORD_ERRORS_MAX = 1000

export interface SchemaIdCheckParts {
  readonly log: Pick<TopicLog<RegistryState>, 'content' | 'confirm'>
  readonly parse: (state: RegistryState, version: SchemaVersion) => Promise<CheckedSchema>
}

interface Findings {
  readonly errors: RecordError[]
  /** Schemas that must be parsed first, because the check needs their record names. */
  readonly unparsed: Set<SchemaVersion>
  hasUnknownId: boolean
}

export class SchemaIdCheck implements SchemaCheck {
  readonly #parts: SchemaIdCheckParts
  readonly #recordNames = new WeakMap<SchemaVersion, readonly string[]>()

  constructor(parts: SchemaIdCheckParts) {
    this.#parts = parts
  }

  acceptsAtOnce(batch: SchemaCheckedBatch): boolean {
    const { errors, unparsed } = this.#examine(batch, 1)
    return errors.length === 0 && unparsed.size === 0
  }

  async check(batch: SchemaCheckedBatch, later: Later): Promise<void> {
    let findings = await this.#examineWithNames(batch, later)
    if (findings.hasUnknownId) {
      // Catch up and check again, because another node may have just registered the schema.
      await this.#parts.log.confirm().catch((error: Error) => Promise.reject(cannotValidate(error.message)))
      findings = await this.#examineWithNames(batch, later)
    }
    const { errors } = findings
    if (errors.length === 0) return
    throw new InvalidRecordError(
      'INVALID_RECORD',
      `One or more records have been rejected: ${errors[0]!.message}`,
      errors,
    )
  }

  async #examineWithNames(batch: SchemaCheckedBatch, later: Later): Promise<Findings> {
    for (;;) {
      const findings = await later(() => this.#examine(batch, RECORD_ERRORS_MAX))
      if (findings.unparsed.size === 0) return findings
      for (const version of findings.unparsed) {
        this.#recordNames.set(version, await later(() => this.#namesOf(version)))
      }
    }
  }

  async #namesOf(version: SchemaVersion): Promise<readonly string[]> {
    try {
      const schema = await this.#parts.parse(this.#parts.log.content, version)
      const { recordName } = schema
      const messages = await schema.messages()
      return messages.length > 0 || recordName === undefined ? messages : [recordName]
    } catch (error) {
      if (error instanceof FormatError) return []
      throw error
    }
  }

  #examine(batch: SchemaCheckedBatch, errorsMax: number): Findings {
    const { buffer, position, validation } = batch
    const findings: Findings = { errors: [], unparsed: new Set(), hasUnknownId: false }
    const cursor = recordCursor(buffer, position, position)
    openRecords(cursor, buffer, position, INFLATED_AT_ONCE_BYTES_MAX, true)
    const ofKey = validation.key && this.#checkOf(batch, 'key', cursor.buffer, findings)
    const ofValue = validation.value && this.#checkOf(batch, 'value', cursor.buffer, findings)
    const count = recordsCount(buffer, position)
    for (let batchIndex = 0; batchIndex < count && findings.errors.length < errorsMax; batchIndex++) {
      readRecord(cursor)
      const message = ofKey?.(cursor.keyStart, cursor.keyLength) ?? ofValue?.(cursor.valueStart, cursor.valueLength)
      if (message != null) findings.errors.push({ batchIndex, message })
    }
    return findings
  }

  /** Creates a validator for keys or values, which returns an error message or null. It caches results by id. */
  #checkOf(batch: SchemaCheckedBatch, part: Part, bytes: Uint8Array, findings: Findings) {
    const problems = new Map<number, string | null>()
    return (start: number, length: number): string | null => {
      if (length < 0) return null
      if (length < PREFIX_BYTES || bytes[start] !== 0)
        return `The ${part} does not begin with the byte 0 and a schema id`
      const id = readInt32(bytes, start + 1)
      let problem = problems.get(id)
      if (problem === undefined) {
        problem = this.#problemOf(batch, part, id, findings)
        problems.set(id, problem)
        findings.hasUnknownId ||= problem !== null
      }
      return problem
    }
  }

  #problemOf({ topic, validation }: SchemaCheckedBatch, part: Part, id: number, findings: Findings): string | null {
    const state = this.#parts.log.content
    const strategy = validation[part]
    const isIn = (subject: string): boolean =>
      state.subjectVersionsWithId(state.resolveAlias(qualify(subject)), id).some(({ deleted }) => !deleted)
    const problem = (subject: string): string =>
      `Schema id ${id} of the ${part} is not registered under the subject ${subject}`
    if (strategy === 'TopicNameStrategy') return isIn(`${topic}-${part}`) ? null : problem(`${topic}-${part}`)
    const version = state.schemaOfId(id)
    const names = version === undefined ? [] : this.#recordNames.get(version)
    if (names === undefined) {
      findings.unparsed.add(version!)
      return null
    }
    const prefix = strategy === 'RecordNameStrategy' ? '' : `${topic}-`
    // Leave the record name out of the error, because the producer may lack permission to read the schema.
    return names.some(name => isIn(prefix + name)) ? null : problem(`that ${strategy} gives`)
  }
}
