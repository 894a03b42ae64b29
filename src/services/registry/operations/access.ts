/**
 * Maps subjects to the resources of the broker's ACLs:
 *
 *   orders-key, orders-value, :.context:orders-value   topic `orders`
 *   common.proto                                       topic `common.proto`
 *   the settings of the registry or of a context       the cluster
 */

import type { Pace } from '../../../base/pace.js'
import type { AclOperation } from '../../../metadata/acl/acl-codes.js'
import type { Permissions } from '../../../security/acl/authorizer.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import type { SchemaVersion } from '../../../serde/registry/state/subject.js'
import { splitSubject } from '../../../serde/registry/state/subject-name.js'
import { errors, type RegistryError } from './errors.js'

/**
 * A user with one of these permissions on any topic may read the global and context settings. READ and WRITE imply
 * DESCRIBE, but they must be listed because `allowsSome` does not apply that rule.
 */
const TOPIC_USES: readonly AclOperation[] = ['DESCRIBE', 'READ', 'WRITE']

/** The topic whose ACLs apply to a scope. Null if the ACLs of the cluster apply. */
function topicOf(scope: string | null): string | null {
  const { name } = splitSubject(scope ?? '')
  return name === '' ? null : name.replace(/-(key|value)$/, '') || name
}

/** Authorizes the caller of one request. A scope is a subject, a context, or null for the whole registry. */
export class Access {
  readonly #permissions: Permissions
  readonly #pace: Pace

  constructor(permissions: Permissions, pace: Pace) {
    this.#permissions = permissions
    this.#pace = pace
  }

  allows(operation: AclOperation, scope: string | null): boolean {
    return this.#check('allowsQuietly', operation, scope)
  }

  require(operation: AclOperation, scope: string | null): void {
    if (this.#check('allows', operation, scope)) return
    const topic = topicOf(scope)
    const resource = topic === null ? 'the cluster' : `the topic '${topic}'`
    throw errors.denied(`Authorization failed: this needs an ACL that allows ${operation} on ${resource}.`)
  }

  /** Throws unless the caller may read a scope's settings. DESCRIBE is enough, as serializers need the settings. */
  requireSettings(scope: string | null): void {
    if (this.allows('DESCRIBE', scope)) return
    if (topicOf(scope) === null && TOPIC_USES.some(use => this.#permissions.allowsSome(use, 'TOPIC'))) return
    this.require('DESCRIBE_CONFIGS', scope)
  }

  /**
   * Finds a version that the caller may read. DESCRIBE on a subject allows reading its versions, and also their direct
   * and indirect references, because records cannot be decoded without those.
   */
  async findReadable(state: RegistryState, versions: Iterable<SchemaVersion>): Promise<SchemaVersion | undefined> {
    const origins = new Map<SchemaVersion, SchemaVersion>()
    const visit = (version: SchemaVersion, origin: SchemaVersion): boolean => {
      if (origins.has(version)) return false
      origins.set(version, origin)
      return this.allows('DESCRIBE', version.subject)
    }
    const direct = await this.#pace.find(versions, version => visit(version, version))
    if (direct !== undefined) return direct
    // The loop also reaches the entries that `visit` adds.
    for (const [version, origin] of origins) {
      if (await this.#pace.find(state.referrersOf(version), referrer => visit(referrer, origin))) return origin
      if (this.#pace.isDue) await this.#pace.pause()
    }
    return undefined
  }

  /** Throws unless the caller may read the subject or one of `versions`. The error hides whether they exist. */
  async requireReadable(state: RegistryState, subject: string, versions: Iterable<SchemaVersion>): Promise<void> {
    if ((await this.findReadable(state, versions)) === undefined) this.require('DESCRIBE', subject)
  }

  /** Logs that the caller may not fetch this schema by id. Returns an error that does not reveal the subject. */
  denialOf({ subject }: SchemaVersion): RegistryError {
    this.#check('allows', 'DESCRIBE', subject)
    return errors.denied('Authorization failed: this needs an ACL that allows DESCRIBE on a topic of the schema.')
  }

  #check(method: 'allows' | 'allowsQuietly', operation: AclOperation, scope: string | null): boolean {
    const topic = topicOf(scope)
    if (topic === null) return this.#permissions[method](operation, 'CLUSTER')
    return this.#permissions[method](operation, 'TOPIC', topic)
  }
}
