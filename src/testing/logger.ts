import { type Logger, silentLogger } from '../runtime/logger.js'
import { printableLogger } from '../runtime/printable-logger.js'

const ignore = (): void => {}

/** `console`, or anything with the same methods. */
export interface ConsoleLogger {
  info(message: string, ...details: unknown[]): void
  warn(message: string, ...details: unknown[]): void
  error(message: string, ...details: unknown[]): void
}

/** Converts the option `logger` to a Logger. For a console, trace and debug lines are dropped. */
export function toLogger(given: Logger | ConsoleLogger | undefined): Logger {
  if (given === undefined) return silentLogger
  return printableLogger('child' in given ? given : consoleLogger(given, {}))
}

function consoleLogger(target: ConsoleLogger, ownFields: object): Logger {
  const write =
    (level: 'info' | 'warn' | 'error') =>
    (fields: object, message: string): void => {
      const all = { ...ownFields, ...fields }
      target[level](`ottla: ${message}`, ...(Object.keys(all).length === 0 ? [] : [all]))
    }
  return {
    trace: ignore,
    debug: ignore,
    info: write('info'),
    warn: write('warn'),
    error: write('error'),
    fatal: write('error'),
    child: fields => consoleLogger(target, { ...ownFields, ...fields }),
  }
}
