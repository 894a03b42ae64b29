import type { Logger } from '../../../runtime/ports.js'

/** Logs info and warn lines as debug during a restore, in which the new nodes would wrongly report a crash. */
export function restoreLogger(logger: Logger, isRestoring: () => boolean): Logger {
  return {
    trace: (fields, message) => logger.trace(fields, message),
    debug: (fields, message) => logger.debug(fields, message),
    info: (fields, message) => logger[isRestoring() ? 'debug' : 'info'](fields, message),
    warn: (fields, message) => logger[isRestoring() ? 'debug' : 'warn'](fields, message),
    error: (fields, message) => logger.error(fields, message),
    fatal: (fields, message) => logger.fatal(fields, message),
    child: fields => restoreLogger(logger.child(fields), isRestoring),
  }
}
