import { ErrorCode } from '#protocol/errors.js'
import { Failure, hasCode, isOutage } from '../../kafka-client/failure.js'

const PROBLEMS_MAX = 10

/** Returns the message of a lasting refusal, such as a missing right. Rethrows outages, fencing and other errors. */
export function explainRefusal(error: unknown): string {
  if (!(error instanceof Failure) || isOutage(error) || hasCode(error, ErrorCode.PRODUCER_FENCED)) throw error
  return error.message
}

/** Shortens a long list of problems with `things`, such as 'schemas'. */
export function limitProblems(problems: readonly string[], things: string): string[] {
  const more = problems.length - PROBLEMS_MAX
  return more < 2
    ? [...problems]
    : [...problems.slice(0, PROBLEMS_MAX), `There are ${more} more problems with ${things}.`]
}
