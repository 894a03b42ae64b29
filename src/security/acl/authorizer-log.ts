import { AclOperation, type AclResourceType, nameOfCode, PatternType } from '../../metadata/acl/acl-codes.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { principalText } from '../principal.js'
import type { Session } from '../session.js'
import { type DecidingRule, isAllowing } from './decision.js'

/** The rate limit of each log level. Separate limits keep allowed operations from crowding out denied ones. */
const LINES_PER_SECOND = { trace: 100, debug: 100, info: 100, warn: 1 } as const
const SECOND_MS: Millis = 1000
/** Logged names are cut to this length, because a client can choose a group id of up to 32,767 bytes. */
const NAME_LENGTH_MAX = 300

type Level = keyof typeof LINES_PER_SECOND

/** The request for which a permission is checked. */
export interface CheckedRequest {
  readonly session: Session
  readonly apiName: string
}

/** Logs ACL decisions, like `kafka.authorizer.logger`. If the rate limit drops lines, the next line says how many. */
export class AuthorizerLog {
  readonly #clock: Clock
  readonly #logger: Logger
  #since: Millis = -Infinity
  #left: Record<Level, number> = { ...LINES_PER_SECOND }
  readonly #leftOut: Record<Level, number> = { trace: 0, debug: 0, info: 0, warn: 0 }

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  decided(
    level: Level,
    request: CheckedRequest,
    operation: AclOperation,
    resourceType: AclResourceType,
    name: string,
    rule: DecidingRule,
  ): void {
    if (!this.#mayWrite(level)) return
    const fields = { operation, resourceType, resourceName: name.slice(0, NAME_LENGTH_MAX), rule: ruleText(rule) }
    this.#write(level, request, fields, isAllowing(rule) ? 'operation allowed' : 'operation denied')
  }

  notLoaded(request: CheckedRequest): void {
    if (!this.#mayWrite('warn')) return
    const message = 'request refused because the ACLs are not loaded yet: controllers must be listed in super.users'
    this.#write('warn', request, {}, message)
  }

  #mayWrite(level: Level): boolean {
    const now = this.#clock.now()
    if (now - this.#since >= SECOND_MS) {
      this.#since = now
      this.#left = { ...LINES_PER_SECOND }
    }
    if (this.#left[level]-- > 0) return true
    this.#leftOut[level]++
    return false
  }

  #write(level: Level, { session, apiName }: CheckedRequest, fields: object, message: string): void {
    const linesLeftOut = this.#leftOut[level]
    this.#leftOut[level] = 0
    const request = { principal: principalText(session.principal), client: session.clientAddress, api: apiName }
    this.#logger[level]({ ...request, ...fields, ...(linesLeftOut > 0 ? { linesLeftOut } : {}) }, message)
  }
}

function ruleText(rule: DecidingRule): string {
  if (typeof rule === 'string') return rule
  const permission = `${isAllowing(rule) ? 'ALLOW' : 'DENY'} ${nameOfCode(AclOperation, rule.operation)}`
  const pattern = `${nameOfCode(PatternType, rule.patternType)}:${rule.resourceName}`
  return `${permission} on ${pattern} for ${rule.principal} from ${rule.host}`
}
