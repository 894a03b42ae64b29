import { ErrorCode } from '#protocol/errors.js'
import { AclOperation, type AclResourceType } from '../../metadata/acl/acl-codes.js'
import type { PublishedWait } from '../../metadata/publisher.js'
import type { Session } from '../session.js'

/** Decides what clients may do. A node has an authorizer only if `authorizer.class.name` is set. */
export interface Authorizer {
  /** Returns the permissions of a client for one request. `apiName` appears in the authorizer's log. */
  permissionsOf(session: Session, apiName: string): Permissions
  /** Creates a cached check for frequent requests such as Produce and Fetch. Create it once and reuse it. */
  repeatedCheck(apiName: string, operation: AclOperation, type: AclResourceType): RepeatedCheck
  /**
   * Starts to wait until the ACLs are loaded. Returns null if the request need not wait, for example because its
   * listener is in `early.start.listeners`.
   */
  beginWait(session: Session, listenerName: string): PublishedWait | null
}

export interface AuthorizerServices {
  readonly authorizer: Authorizer | null
}

/**
 * The permissions of the client that sent a request. `name` can be omitted for the resource type CLUSTER. Until the
 * ACLs are loaded, all methods throw ApiError, unless the client is a super user.
 */
export interface Permissions {
  /** Whether the client may perform the operation on the resource. A denial is logged at level info. */
  allows(operation: AclOperation, type: AclResourceType, name?: string): boolean
  /** Like `allows`, but logs a denial at level trace. Use it where denials are normal, as when filtering a list. */
  allowsQuietly(operation: AclOperation, type: AclResourceType, name?: string): boolean
  /** Throws ApiError with the resource type's error code if the operation is denied. */
  require(operation: AclOperation, type: AclResourceType, name?: string): void
  /** Whether the operation is allowed for at least one possible resource of the type. */
  allowsSome(operation: AclOperation, type: AclResourceType): boolean
  /** The authorized operations for a response: bit n is the operation with code n. */
  operations(type: AclResourceType, name?: string): number
}

/** A cached form of `Permissions.allows` for one operation. Repeating a successful check allocates nothing. */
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

/** Permissions that allow everything. They apply to the node itself, and to all clients if there is no authorizer. */
export const ALL_PERMISSIONS: Permissions = {
  allows: () => true,
  allowsQuietly: () => true,
  require: () => {},
  allowsSome: () => true,
  operations: type => SUPPORTED_OPERATIONS[type],
}

/** Splits the items of a request into allowed and denied ones. Both lists keep the order of the request. */
export function splitAllowed<Item>(
  items: Iterable<Item>,
  isAllowed: (item: Item) => boolean,
): { readonly allowed: Item[]; readonly denied: Item[] } {
  const allowed: Item[] = []
  const denied: Item[] = []
  for (const item of items) (isAllowed(item) ? allowed : denied).push(item)
  return { allowed, denied }
}

/** The value of an `authorizedOperations` field if the request did not ask for it. */
export const NOT_ASKED = -(2 ** 31)

/** The client's authorized operations on the cluster, as bits. The result is 0 without DESCRIBE on the cluster. */
export function clusterOperations(permissions: Permissions, isAsked: boolean): number {
  if (!isAsked) return NOT_ASKED
  return permissions.allows('DESCRIBE', 'CLUSTER') ? permissions.operations('CLUSTER') : 0
}
