import type { SchemaValidation } from '../../config/topic-config.js'
import { apiError } from '../replication-error.js'

/** A batch with a valid header, for a topic that validates schema ids. */
export interface SchemaCheckedBatch {
  readonly topic: string
  readonly validation: SchemaValidation
  readonly buffer: Buffer
  readonly position: number
}

/** Runs costly work in a later round of the event loop that has time for it. */
export type Later = <T>(work: () => T) => Promise<T>

/** What Produce needs from the schema registry. */
export interface SchemaCheck {
  /** Returns true if the batch is known to be valid. After false, call `check`. May throw InvalidRecordError. */
  acceptsAtOnce(batch: SchemaCheckedBatch): boolean
  /** Checks the schema ids, reading records only in `later`. Rejects with InvalidRecordError or `cannotValidate`. */
  check(batch: SchemaCheckedBatch, later: Later): Promise<void>
}

/** Creates the error for an unavailable registry. Producers of all versions retry after NOT_ENOUGH_REPLICAS. */
export function cannotValidate(reason: string): Error {
  return apiError('NOT_ENOUGH_REPLICAS', `Schema ids cannot be validated now. ${reason}`)
}

/** The check of a node whose registry is not open: it accepts nothing. */
export function withoutRegistry(isConfigured: boolean): SchemaCheck {
  return {
    acceptsAtOnce: () => false,
    check: async ({ topic }) => {
      if (isConfigured) throw cannotValidate('The schema registry is not running.')
      const remedy = 'Set registry.listener on every broker, or turn the validation off.'
      throw apiError(
        'INVALID_RECORD',
        `Topic ${topic} validates schema ids, but this broker has no registry. ${remedy}`,
      )
    },
  }
}
