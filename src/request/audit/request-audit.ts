import { ErrorCode, errorName } from '#protocol/errors.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import type { Api } from '#protocol/schema.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { Authorizer } from '../../security/acl/authorizer.js'
import { findTokenByHmac } from '../../security/delegation-token.js'
import { principalText } from '../../security/principal.js'
import { OWN_SESSION } from '../../security/session.js'
import type { RequestContext } from '../request-context.js'
import { type Actor, type AuditLog, SUCCESS } from './audit-log.js'
import { type AuditedApi, type AuditScene, auditedApis, type Change } from './audited-apis.js'

/** The number of offset commits that are logged for one connection and group. See `#isRoutineCommit`. */
const COMMITS_MAX = 3
const COMMIT_PERIOD_MS: Millis = 120_000
/** This limit and GROUP_ID_LENGTH_MAX bound the memory that is used for counting offset commits. */
const COMMITTERS_MAX = 10_000
const GROUP_ID_LENGTH_MAX = 300
/** The web console resets offsets on a connection that stays open, so its commits never count as routine. */
export const CONSOLE_CLIENT_ID = 'ottla-console'

/** The names in the audit log of the changes that travel in private tagged fields. */
export type TaggedAction = 'Scrub' | 'GiveUpDamaged' | 'WriteCopies'

export interface AuditServices {
  readonly audit?: RequestAudit
}

export interface RequestAuditParts {
  readonly log: AuditLog
  readonly image: () => MetadataImage
  readonly config: () => BrokerConfig
  readonly authorizer: Authorizer | null
  readonly clock: Clock
  readonly logger: Logger
}

/** An administrative request in progress. */
export interface AuditedRequest {
  /** The context to pass to the handler. */
  readonly context: RequestContext
  /** Logs the changes. Never throws. */
  finish(response: object): void
}

/**
 * Writes the audit log's lines for Kafka requests.
 *
 * A change is logged by the node that decides it. A forwarded request is decided by the active controller, which gets
 * the client's principal and address in the Envelope. The forwarding broker logs only what the controller has not
 * answered: the parts that the broker handled or refused itself, and a request that timed out.
 */
export class RequestAudit {
  readonly #parts: RequestAuditParts
  #apis: ReturnType<typeof auditedApis> | null = null
  /** Counts the commits of clients that are not group members, by connection and group. */
  #commits = new Map<string, number>()
  /** The counts of the previous period. A count is forgotten after a whole period without a commit. */
  #earlierCommits = new Map<string, number>()
  #periodStart: Millis = -Infinity

  constructor(parts: RequestAuditParts) {
    this.#parts = parts
  }

  /** Starts to audit a request, before its handler runs. Returns null if the request is not administrative. */
  begin(api: Pick<Api, 'key' | 'name'>, request: unknown, context: RequestContext): AuditedRequest | null {
    this.#apis ??= auditedApis()
    const audited = this.#apis.get(api.key) as AuditedApi<unknown, object> | undefined
    if (audited === undefined) return null
    const isDryRun = (request as { validateOnly?: boolean }).validateOnly === true
    const scene = this.#sceneOf(api, request, context)
    if (audited.isAdministrative?.(request, scene) === false) return null
    if (api.key === OffsetCommit.key && this.#isRoutineCommit(request as { groupId: string }, context)) return null

    let forwarded: readonly [request: unknown, response: object] | null = null
    const onForwarded = (part: unknown, response: object): void => {
      forwarded = [part, response]
    }
    const finish = (response: object): void => {
      try {
        const answered = forwarded === null ? [] : audited.changes(...forwarded, scene)
        const loggedElsewhere = new Set(answered.map(({ object }) => object))
        const changes = audited.changes(request, response, scene).filter(({ object }) => !loggedElsewhere.has(object))
        this.#write(api.name, changes, response, context, isDryRun)
      } catch (error) {
        this.#parts.logger.error({ err: error, api: api.name }, 'cannot write the audit log')
      }
    }
    return { context: { ...context, onForwarded }, finish }
  }

  /**
   * Logs changes that were requested in a private tagged field. Its handler calls this, because the API that carries
   * the field says nothing about the change.
   */
  writeTagged(action: TaggedAction, changes: readonly Change[], context: RequestContext): void {
    this.#write(action, changes, {}, context, false)
  }

  #sceneOf({ name }: Pick<Api, 'name'>, request: unknown, context: RequestContext): AuditScene {
    const { image, config, authorizer } = this.#parts
    const mayActAsBroker = (): boolean => {
      try {
        return authorizer?.permissionsOf(context.session, name).allowsQuietly('CLUSTER_ACTION', 'CLUSTER') ?? true
      } catch {
        // The authorizer throws until it has loaded the ACLs.
        return false
      }
    }
    // Look up a token before the handler runs, because the handler may delete it.
    const { hmac } = request as { readonly hmac?: Uint8Array }
    const token = hmac && findTokenByHmac(image().delegationTokens, config(), hmac)
    return { context, image: image(), tokenId: token?.tokenId ?? null, mayActAsBroker }
  }

  #write(
    action: string,
    changes: readonly Change[],
    response: object,
    context: RequestContext,
    isDryRun: boolean,
  ): void {
    const { errorCode: ofRequest } = response as { errorCode?: number }
    const isOwn = context.session === OWN_SESSION
    const actor: Actor = isOwn
      ? { principal: `Node:${this.#parts.config().node.nodeId}`, client: null }
      : {
          principal: principalText(context.session.principal),
          client: context.clientAddress,
          clientId: context.clientId,
        }

    for (const { object, details = [], errorCode } of changes) {
      const code = errorCode || ofRequest || (errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR)
      // Skip a request that a node will send again to the active controller, because that controller logs it.
      if (code === ErrorCode.NOT_CONTROLLER && (isOwn || context.isForwarded)) continue
      // Log a dry run only if it was denied. Tools validate a change first and give up after a denial, so the dry run
      // is then the only trace of the attempt.
      if (isDryRun && !errorName(code).endsWith('_AUTHORIZATION_FAILED')) continue
      this.#parts.log.write(action, actor, {
        object,
        details,
        result: code === ErrorCode.NONE ? SUCCESS : errorName(code),
        isDryRun,
      })
    }
  }

  /**
   * Whether a commit seems to come from a consumer that assigns its partitions itself. Such commits look like those of
   * a tool that resets offsets, but a consumer keeps sending them on one connection. So all but the first COMMITS_MAX
   * commits of a connection count as routine, and are not logged.
   */
  #isRoutineCommit({ groupId }: { readonly groupId: string }, { connectionId, clientId }: RequestContext): boolean {
    if (clientId === CONSOLE_CLIENT_ID || groupId.length > GROUP_ID_LENGTH_MAX) return false
    const now = this.#parts.clock.now()
    const ageMs = now - this.#periodStart
    if (ageMs >= COMMIT_PERIOD_MS || this.#commits.size >= COMMITTERS_MAX) {
      this.#earlierCommits = ageMs < 2 * COMMIT_PERIOD_MS ? this.#commits : new Map()
      this.#commits = new Map()
      this.#periodStart = now
    }
    const key = `${connectionId} ${groupId}`
    const count = (this.#commits.get(key) ?? this.#earlierCommits.get(key) ?? 0) + 1
    this.#commits.set(key, count)
    return count > COMMITS_MAX
  }
}
