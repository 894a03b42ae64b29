import type { Logger } from './logger.js'
import { printable } from './text.js'

type Level = Exclude<keyof Logger, 'child'>

/** Fields that are nested more deeply are left out. This also ends cycles. */
const DEPTH_MAX = 8

/**
 * Escapes the message and the fields of each line. They hold text from clients, such as group ids, which must not forge
 * a line or steer a terminal. Both the command and the embedded broker log through this, so no caller needs to escape.
 * If the logger has pino's `isLevelEnabled`, a line that it drops costs no escaping.
 */
export function printableLogger(logger: Logger & { isLevelEnabled?(level: Level): boolean }): Logger {
  const write = (level: Level) => (fields: object, message: string) => {
    if (logger.isLevelEnabled?.(level) !== false) logger[level](printableFields(fields), printable(message))
  }
  return {
    trace: write('trace'),
    debug: write('debug'),
    info: write('info'),
    warn: write('warn'),
    error: write('error'),
    fatal: write('fatal'),
    child: fields => printableLogger(logger.child(printableFields(fields))),
  }
}

export function printableFields(fields: object): object {
  return escaped(fields, 0) as object
}

/** Copies what must be escaped. An object without such text is passed on, so that it keeps its class. */
function escaped(value: unknown, depth: number): unknown {
  if (typeof value === 'string') return printable(value)
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value
  if (depth === DEPTH_MAX) return '...'
  if (Array.isArray(value)) return value.map(item => escaped(item, depth + 1))
  if (value instanceof Error) return escapedError(value, depth)

  const entries = Object.entries(value)
  const copies = entries.map(([name, item]) => [printable(name), escaped(item, depth + 1)] as const)
  const isSame = copies.every(([name, item], at) => name === entries[at]![0] && item === entries[at]![1])
  return isSame ? value : Object.fromEntries(copies)
}

/** The stack keeps its own line breaks, but not those of the message that it repeats. */
function escapedError(error: Error, depth: number): Error {
  const message = printable(String(error.message))
  const stack = error.stack?.replace(error.message, () => message).replace(/[^\n]+/g, printable)
  const cause = escaped(error.cause, depth + 1)
  const fields = { ...error }
  const escapedFields = escaped(fields, depth) as object
  if (message === error.message && stack === error.stack && cause === error.cause && escapedFields === fields)
    return error

  const copy = new Error(message, cause === undefined ? {} : { cause })
  return Object.assign(copy, escapedFields, { name: error.name, stack })
}
