/**
 * The errors that the library exports. Their classes and codes are stable; their messages may change. An invalid
 * argument throws a TypeError or a RangeError instead.
 */

/** The options of a node are invalid. The message has one line for each problem. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly code = 'OTTLA_CONFIG'
}

/** A node could not start, for example because its port or its data directory is in use. */
export class StartError extends Error {
  override readonly name = 'StartError'
  readonly code = 'OTTLA_START'
}

/** Thrown when a test control is not supported by this broker, or not in its current state. Nothing was changed. */
export class RefusedError extends Error {
  override readonly name = 'RefusedError'
  readonly code = 'OTTLA_REFUSED'
}

/** A call failed because of the state of the cluster, not its arguments. It may have had a partial effect. */
export class OperationError extends Error {
  override readonly name = 'OperationError'
  readonly code = 'OTTLA_OPERATION'
}

/** A call timed out. The message says what it was waiting for. */
export class TimeoutError extends Error {
  override readonly name = 'TimeoutError'
  readonly code = 'OTTLA_TIMEOUT'
}

/**
 * Wraps the error of a failed start in a StartError. Errors that a program can already recognize are not wrapped:
 * argument errors, the library's own errors, and errors of system calls.
 */
export function toStartError(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof TypeError || error instanceof RangeError) return error
  const { code, syscall } = error as { code?: unknown; syscall?: unknown }
  if (String(code).startsWith('OTTLA_') || syscall !== undefined) return error
  return new StartError(error.message, { cause: error.cause ?? error })
}
