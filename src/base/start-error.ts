import { StartError } from './errors.js'

/**
 * Wraps the error of a failed start in a StartError. Errors that a program can already recognize are not wrapped:
 * argument errors, the library's own errors, and errors of system calls.
 */
export function startErrorOf(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof TypeError || error instanceof RangeError) return error
  const { code, syscall } = error as { code?: unknown; syscall?: unknown }
  if (String(code).startsWith('OTTLA_') || syscall !== undefined) return error
  return Object.assign(new StartError(error.message, { cause: error.cause ?? error }), { name: error.name })
}
