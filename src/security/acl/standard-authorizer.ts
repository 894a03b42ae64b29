import { ApiError, ErrorCode } from '#protocol/errors.js'
import { superUsersOf } from '../../config/authorizer.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { AclOperation, AclResourceType, CLUSTER_NAME, WILDCARD } from '../../metadata/acl/acl-codes.js'
import type { AclLookup, PatternAcls } from '../../metadata/acl/acl-index.js'
import type { MetadataPublisher, PublishedWait } from '../../metadata/publisher.js'
import type { Clock, Logger } from '../../runtime/ports.js'
import { principalText } from '../principal.js'
import { OWN_SESSION, type Session } from '../session.js'
import {
  ALL_PERMISSIONS,
  type Authorizer,
  DENIALS,
  type Permissions,
  type RepeatedCheck,
  SUPPORTED_OPERATIONS,
} from './authorizer.js'
import { AuthorizerLog, type CheckedRequest } from './authorizer-log.js'
import { CachedCheck } from './cached-check.js'
import { type DecidingRule, decidingAcl, isAllowing, usableGrant } from './decision.js'

/** The source of the ACLs. It must not publish metadata before it has caught up, or some ACLs would be missing. */
type Metadata = Pick<MetadataPublisher, 'image' | 'publishedOffset' | 'beginWait'>

/** A dummy resource name, the same as Kafka's, for testing whether a client may use resources that have no ACL. */
const PROBE_NAME = 'hardcode'

/** Creates the authorizer, or returns null if `authorizer.class.name` is not set. */
export function createAuthorizer(
  config: BrokerConfig,
  metadata: Metadata,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Authorizer | null {
  if (config.get('authorizer.class.name') === '') return null
  return new StandardAuthorizer(config, metadata, new AuthorizerLog(clock, logger.child({ component: 'authorizer' })))
}

/** Cached facts about a session. They are valid until the `changeNumber` of the ACL index changes. */
interface Client {
  readonly changeNumber: number
  readonly isSuperUser: boolean
  readonly subjects: readonly string[]
}

/** Authorizes requests with the ACLs in the cluster metadata, like Kafka's StandardAuthorizer. */
class StandardAuthorizer implements Authorizer {
  readonly index: AclLookup
  readonly log: AuthorizerLog
  readonly #metadata: Metadata
  readonly #superUsers: ReadonlySet<string>
  readonly #withoutAcls: DecidingRule
  readonly #earlyListeners: readonly string[]
  readonly #clients = new WeakMap<Session, Client>()

  constructor(config: BrokerConfig, metadata: Metadata, log: AuthorizerLog) {
    this.index = metadata.image.acls.index
    this.log = log
    this.#metadata = metadata
    this.#superUsers = new Set(superUsersOf(config.get('super.users')))
    const allowsEveryone = config.get('allow.everyone.if.no.acl.found').toLowerCase() === 'true'
    this.#withoutAcls = allowsEveryone ? 'DefaultAllow' : 'DefaultDeny'
    const early = config.get('early.start.listeners') ?? config.node.controllerListenerNames
    this.#earlyListeners = early.map(name => name.toUpperCase())
  }

  permissionsOf(session: Session, apiName: string): Permissions {
    return session === OWN_SESSION ? ALL_PERMISSIONS : new RequestPermissions(this, session, apiName)
  }

  repeatedCheck(apiName: string, operation: AclOperation, type: AclResourceType): RepeatedCheck {
    const check = (session: Session, name: string) => this.permissionsOf(session, apiName).allows(operation, type, name)
    return new CachedCheck(this.index, check)
  }

  beginWait(session: Session, listenerName: string): PublishedWait | null {
    if (this.#isLoaded || session === OWN_SESSION) return null
    return this.#earlyListeners.includes(listenerName.toUpperCase()) ? null : this.#metadata.beginWait(0)
  }

  /** Returns the rule that allows or denies an operation. `patterns` has the ACLs that match the resource. */
  decide(request: CheckedRequest, operation: number, patterns: readonly PatternAcls[]): DecidingRule {
    const { isSuperUser, subjects } = this.clientOf(request.session)
    if (isSuperUser) return 'SuperUser'
    if (!this.#isLoaded) {
      this.log.notLoaded(request)
      // Kafka's AuthorizerNotReadyException has no error code of its own.
      throw new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
    }
    if (patterns.length === 0) return this.#withoutAcls
    return decidingAcl(patterns, subjects, operation) ?? 'DefaultDeny'
  }

  clientOf(session: Session): Client {
    const { changeNumber } = this.index
    const known = this.#clients.get(session)
    if (known?.changeNumber === changeNumber) return known
    const principal = principalText(session.principal)
    const subjects = this.index.subjectsOf(principal, session.clientAddress)
    const client = { changeNumber, isSuperUser: this.#superUsers.has(principal), subjects }
    this.#clients.set(session, client)
    return client
  }

  get #isLoaded(): boolean {
    return this.#metadata.publishedOffset >= 0
  }
}

class RequestPermissions implements Permissions, CheckedRequest {
  readonly session: Session
  readonly apiName: string
  readonly #authorizer: StandardAuthorizer

  constructor(authorizer: StandardAuthorizer, session: Session, apiName: string) {
    this.#authorizer = authorizer
    this.session = session
    this.apiName = apiName
  }

  allows(operation: AclOperation, type: AclResourceType, name = CLUSTER_NAME): boolean {
    return this.#logged('info', operation, type, name, this.#decide(operation, type, name))
  }

  allowsQuietly(operation: AclOperation, type: AclResourceType, name = CLUSTER_NAME): boolean {
    return this.#logged('trace', operation, type, name, this.#decide(operation, type, name))
  }

  require(operation: AclOperation, type: AclResourceType, name = CLUSTER_NAME): void {
    if (!this.allows(operation, type, name)) throw new ApiError(DENIALS[type].errorCode)
  }

  allowsSome(operation: AclOperation, type: AclResourceType): boolean {
    let rule = this.#decide(operation, type, PROBE_NAME)
    if (!isAllowing(rule)) {
      const { subjects } = this.#authorizer.clientOf(this.session)
      rule = usableGrant(this.#authorizer.index, subjects, AclOperation[operation], AclResourceType[type]) ?? rule
    }
    return this.#logged('info', operation, type, WILDCARD, rule)
  }

  operations(type: AclResourceType, name = CLUSTER_NAME): number {
    const patterns = this.#authorizer.index.patternsFor(AclResourceType[type], name)
    let bits = 0
    for (const code of Object.values(AclOperation)) {
      const bit = SUPPORTED_OPERATIONS[type] & (1 << code)
      if (bit !== 0 && isAllowing(this.#authorizer.decide(this, code, patterns))) bits |= bit
    }
    return bits
  }

  #decide(operation: AclOperation, type: AclResourceType, name: string): DecidingRule {
    const patterns = this.#authorizer.index.patternsFor(AclResourceType[type], name)
    return this.#authorizer.decide(this, AclOperation[operation], patterns)
  }

  #logged(
    ifDenied: 'info' | 'trace',
    operation: AclOperation,
    type: AclResourceType,
    name: string,
    rule: DecidingRule,
  ) {
    const isAllowed = isAllowing(rule)
    this.#authorizer.log.decided(isAllowed ? 'debug' : ifDenied, this, operation, type, name, rule)
    return isAllowed
  }
}
