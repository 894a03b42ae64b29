/** A logger with pino's methods. */
export interface Logger {
  trace(fields: object, message: string): void
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
  fatal(fields: object, message: string): void
  child(fields: object): Logger
}

const ignore = (): void => {}

export const silentLogger: Logger = {
  trace: ignore,
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
  fatal: ignore,
  child: () => silentLogger,
}

/** Logs the lines of the `demoted` levels at debug level while `isQuiet` returns true. */
export function demotingLogger(logger: Logger, demoted: readonly ('info' | 'warn')[], isQuiet: () => boolean): Logger {
  const levelOf = (level: 'info' | 'warn') => (demoted.includes(level) && isQuiet() ? 'debug' : level)
  return {
    trace: (fields, message) => logger.trace(fields, message),
    debug: (fields, message) => logger.debug(fields, message),
    info: (fields, message) => logger[levelOf('info')](fields, message),
    warn: (fields, message) => logger[levelOf('warn')](fields, message),
    error: (fields, message) => logger.error(fields, message),
    fatal: (fields, message) => logger.fatal(fields, message),
    child: fields => demotingLogger(logger.child(fields), demoted, isQuiet),
  }
}
