import { ErrorCode } from '#protocol/errors.js'
import { AclOperation, type AclResourceType } from '../../metadata/acl/acl-codes.js'
import type { PublishedWait } from '../../metadata/publisher.js'
import type { Session } from '../session.js'

/** Decides what clients may do. A node without `authorizer.class.name` has none. */
export interface Authorizer {
  /** `apiName` is for the log. */
  permissionsOf(session: Session, apiName: string): Permissions
  /** A check that the data path makes for every request. Create it once. */
  repeatedCheck(apiName: string, operation: AclOperation, type: AclResourceType): RepeatedCheck
  /**
   * On a listener that does not start early, a request waits until the ACLs are loaded. Returns that wait, or null if
   * the request need not wait.
   */
  beginWait(session: Session, listenerName: string): PublishedWait | null
}

export interface AuthorizerServices {
  readonly authorizer: Authorizer | null
}

/**
 * What the client of one request may do. The resource of type CLUSTER needs no name. Until the ACLs are loaded, all
 * methods throw ApiError, except for super users.
 */
export interface Permissions {
  /** For a resource that the client asked for. A denial is logged at level info. */
  allows(operation: AclOperation, type: AclResourceType, name?: string): boolean
  /** For filtering a list, and for the first of two alternatives. A denial is logged at level trace. */
  allowsQuietly(operation: AclOperation, type: AclResourceType, name?: string): boolean
  /** Throws ApiError with the resource type's error code if the operation is denied. */
  require(operation: AclOperation, type: AclResourceType, name?: string): void
  /** Whether the operation is allowed for at least one possible resource of the type. */
  allowsSome(operation: AclOperation, type: AclResourceType): boolean
  /** The authorized operations for a response: bit n is the operation with code n. */
  operations(type: AclResourceType, name?: string): number
}

/** Like `Permissions.allows` for one operation, but without creating objects if it was allowed before. */
export interface RepeatedCheck {
  allows(session: Session, name: string): boolean
}

export function operationBits(...operations: readonly AclOperation[]): number {
  return operations.reduce((bits, operation) => bits | (1 << AclOperation[operation]), 0)
}

const CONFIG_BITS = operationBits('DESCRIBE_CONFIGS', 'ALTER_CONFIGS')

/** The operations that exist for each resource type. */
export const SUPPORTED_OPERATIONS: Readonly<Record<AclResourceType, number>> = {
  TOPIC: operationBits('READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE') | CONFIG_BITS,
  GROUP: operationBits('READ', 'DELETE', 'DESCRIBE') | CONFIG_BITS,
  CLUSTER: operationBits('CREATE', 'ALTER', 'DESCRIBE', 'CLUSTER_ACTION', 'IDEMPOTENT_WRITE') | CONFIG_BITS,
  TRANSACTIONAL_ID: operationBits('WRITE', 'DESCRIBE', 'TWO_PHASE_COMMIT'),
  DELEGATION_TOKEN: operationBits('DESCRIBE'),
  USER: operationBits('CREATE_TOKENS', 'DESCRIBE_TOKENS'),
}

export interface Denial {
  readonly errorCode: ErrorCode
  readonly errorMessage: string
}

const TOKEN_DENIAL: Denial = {
  errorCode: ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  errorMessage: 'Delegation Token authorization failed.',
}

/** Kafka's error for a denied operation on each resource type. */
export const DENIALS: Readonly<Record<AclResourceType, Denial>> = {
  TOPIC: { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: 'Topic authorization failed.' },
  GROUP: { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, errorMessage: 'Group authorization failed.' },
  CLUSTER: { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, errorMessage: 'Cluster authorization failed.' },
  TRANSACTIONAL_ID: {
    errorCode: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    errorMessage: 'Transactional Id authorization failed.',
  },
  DELEGATION_TOKEN: TOKEN_DENIAL,
  USER: TOKEN_DENIAL,
}

/** The permissions of every client without an authorizer, and of the node itself. */
export const ALL_PERMISSIONS: Permissions = {
  allows: () => true,
  allowsQuietly: () => true,
  require: () => {},
  allowsSome: () => true,
  operations: type => SUPPORTED_OPERATIONS[type],
}

/** Splits the items of a request. Both parts keep their order. */
export function splitAllowed<Item>(
  items: Iterable<Item>,
  isAllowed: (item: Item) => boolean,
): { readonly allowed: Item[]; readonly denied: Item[] } {
  const allowed: Item[] = []
  const denied: Item[] = []
  for (const item of items) (isAllowed(item) ? allowed : denied).push(item)
  return { allowed, denied }
}
