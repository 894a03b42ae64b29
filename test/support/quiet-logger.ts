import type { Logger, LogLevel } from '#src/runtime/ports.js'

export interface LoggedLine {
  readonly level: LogLevel
  readonly message: string
  readonly fields: object
}

/** Returns a logger that passes all lines to `write`, including those of its child loggers. */
export function loggerOf(write: (level: LogLevel, fields: object, message: string) => void): Logger {
  const at = (level: LogLevel) => (fields: object, message: string) => void write(level, fields, message)
  const logger: Logger = {
    trace: at('trace'),
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('fatal'),
    child: () => logger,
  }
  return logger
}

/** Collects log lines for the test instead of printing them. */
export function keepingLogger(): Logger & { readonly lines: LoggedLine[] } {
  const lines: LoggedLine[] = []
  const logger = loggerOf((level, fields, message) => lines.push({ level, message, fields }))
  return Object.assign(logger, { lines })
}
