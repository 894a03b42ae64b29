import { ErrorCode, type ErrorName, errorName, isRetriable } from '#protocol/errors.js'
import { closestName } from '../config/closest-name.js'

export const Status = { OK: 0, FAILED: 1, USAGE: 2, UNREACHABLE: 3, INTERRUPTED: 130 } as const

/** An error that ends a command with a message and an exit status. */
export class Failure extends Error {
  override readonly name = 'Failure'
  readonly status: number
  /** The error code of the broker, if it sent one. */
  readonly code: number

  constructor(message: string, status: number = Status.FAILED, code: number = ErrorCode.NONE) {
    super(message)
    this.status = status
    this.code = code
  }
}

export interface ApiOutcome {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

const HAS_MEMBERS = 'The group has members; stop its consumers first.'
const NOT_ALLOWED = 'This user lacks an ACL for it; see `ottla acls list`.'
const HINTS: Partial<Record<ErrorName, string>> = {
  CLUSTER_AUTHORIZATION_FAILED: NOT_ALLOWED,
  GROUP_AUTHORIZATION_FAILED: NOT_ALLOWED,
  TOPIC_AUTHORIZATION_FAILED: NOT_ALLOWED,
  NON_EMPTY_GROUP: HAS_MEMBERS,
  UNKNOWN_MEMBER_ID: HAS_MEMBERS,
  GROUP_SUBSCRIBED_TO_TOPIC: HAS_MEMBERS,
  MESSAGE_TOO_LARGE: "The record is larger than the topic's max.message.bytes.",
  OFFSET_NOT_AVAILABLE:
    'A new leader learns which records are committed when min.insync.replicas replicas are in sync. Start the other replicas.',
  SECURITY_DISABLED: 'Set authorizer.class.name on all nodes.',
}

/** Converts a response's error to a Failure. `subject` names the resource, such as "topic 'orders'". */
export function refusal({ errorCode, errorMessage }: ApiOutcome, subject: string): Failure {
  const name = errorName(errorCode)
  const parts = [`${subject}: ${name}.`, errorMessage?.replace(/([^.])$/, '$1.'), HINTS[name]]
  return new Failure(parts.filter(Boolean).join(' '), Status.FAILED, errorCode)
}

/** Says why a request was refused, without the name of the error code if there is a message. */
export function reasonOf({ errorCode, errorMessage }: ApiOutcome): string {
  return [errorMessage || `${errorName(errorCode)}.`, HINTS[errorName(errorCode)]].filter(Boolean).join(' ')
}

/** Throws a Failure if the status has an error code. Otherwise returns it unchanged. */
export function checked<T extends ApiOutcome>(outcome: T, subject: string): T {
  if (outcome.errorCode !== ErrorCode.NONE) throw refusal(outcome, subject)
  return outcome
}

export function hasCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof Failure && codes.includes(error.code)
}

/** A handler for `catch` that turns a Failure with one of the codes into `value`, and rethrows other errors. */
export function fallback<const T>(value: T, ...codes: readonly number[]): (error: unknown) => T {
  return error => {
    if (hasCode(error, ...codes)) return value
    throw error
  }
}

export function nullIfFailure(error: unknown): null {
  if (error instanceof Failure) return null
  throw error
}

/** Whether the error is temporary or the cluster is unreachable, as during an election or a node's restart. */
export function isOutage(error: unknown): boolean {
  return isTemporary(error) || (error instanceof Failure && error.status === Status.UNREACHABLE)
}

/** Whether another attempt may succeed. */
export function isTemporary(error: unknown): boolean {
  return error instanceof Failure && isRetriable(error.code)
}

export function usage(message: string): Failure {
  return new Failure(message, Status.USAGE)
}

/** A "Did you mean" hint to append to an error message. It is empty if no name is similar. */
export function suggestion(name: string, names: Iterable<string>): string {
  const closest = closestName(name.slice(0, 256), names)
  return closest === null ? '' : `. Did you mean '${closest}'?`
}

export function missing(kind: string, name: string, names: Iterable<string>): Failure {
  return new Failure(`${kind} '${name}' does not exist${suggestion(name, names)}`)
}

export { shellWord } from '../runtime/text.js'
