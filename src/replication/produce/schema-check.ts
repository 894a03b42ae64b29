import type { SchemaValidation } from '../../config/topic-config.js'
import { apiError } from '../replication-error.js'

/** A batch with a valid header, for a topic that validates schema ids. */
export interface SchemaCheckedBatch {
  readonly topic: string
  readonly validation: SchemaValidation
  readonly buffer: Buffer
  readonly position: number
}

/** Defers expensive work to a later event loop iteration that has time to spare. */
export type Later = <T>(work: () => T) => Promise<T>

/** What Produce needs from the schema registry. */
export interface SchemaCheck {
  /** Returns true if the batch is known to be valid, or false if `check` is needed. May throw InvalidRecordError. */
  acceptsAtOnce(batch: SchemaCheckedBatch): boolean
  /** Checks the schema ids, deferring record parsing to `later`. Rejects if an id is invalid or cannot be checked. */
  check(batch: SchemaCheckedBatch, later: Later): Promise<void>
}

/** Creates the error for an unavailable registry. Producers of all versions retry after NOT_ENOUGH_REPLICAS. */
export function cannotValidate(reason: string): Error {
  return apiError('NOT_ENOUGH_REPLICAS', `Schema ids cannot be validated now. ${reason}`)
}

/** Creates the schema check for a node without a running registry. It rejects every batch. */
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
