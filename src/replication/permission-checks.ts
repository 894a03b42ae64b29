/** The permissions that Produce and Fetch need. There are no checks without an authorizer. */
import type { Authorizer, RepeatedCheck } from '../security/acl/authorizer.js'

export interface ProduceChecks {
  readonly topic: RepeatedCheck
  readonly transactionalId: RepeatedCheck
}

export interface FetchChecks {
  /** Checks the READ permission on a topic, which consumers need. */
  readonly topic: RepeatedCheck
  /** Checks the CLUSTER_ACTION permission, which followers need in order to fetch. */
  readonly cluster: RepeatedCheck
  /**
   * Checks the ALTER permission on the cluster. A consumer needs both ALTER and READ to fetch from the internal
   * partition in which a mirror buffers the batches of mirrored topics.
   */
  readonly staging: RepeatedCheck
}

export function createProduceChecks(authorizer: Authorizer | null): ProduceChecks | null {
  if (authorizer === null) return null
  return {
    topic: authorizer.repeatedCheck('Produce', 'WRITE', 'TOPIC'),
    transactionalId: authorizer.repeatedCheck('Produce', 'WRITE', 'TRANSACTIONAL_ID'),
  }
}

export function createFetchChecks(authorizer: Authorizer | null): FetchChecks | null {
  if (authorizer === null) return null
  return {
    topic: authorizer.repeatedCheck('Fetch', 'READ', 'TOPIC'),
    cluster: authorizer.repeatedCheck('Fetch', 'CLUSTER_ACTION', 'CLUSTER'),
    staging: authorizer.repeatedCheck('Fetch', 'ALTER', 'CLUSTER'),
  }
}
