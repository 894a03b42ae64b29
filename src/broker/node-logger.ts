import type { Logger } from '../runtime/logger.js'

/**
 * Logs info messages at debug level during startup and shutdown, where the CLI already prints one summary line each.
 * Elections and registrations are thus logged at info level only on a running node.
 */
export class NodeLogger implements Logger {
  readonly #logger: Logger
  readonly #isRunning: () => boolean

  constructor(logger: Logger, isRunning: () => boolean) {
    this.#logger = logger
    this.#isRunning = isRunning
  }

  trace(fields: object, message: string): void {
    this.#logger.trace(fields, message)
  }

  debug(fields: object, message: string): void {
    this.#logger.debug(fields, message)
  }

  info(fields: object, message: string): void {
    if (this.#isRunning()) this.#logger.info(fields, message)
    else this.#logger.debug(fields, message)
  }

  warn(fields: object, message: string): void {
    this.#logger.warn(fields, message)
  }

  error(fields: object, message: string): void {
    this.#logger.error(fields, message)
  }

  fatal(fields: object, message: string): void {
    this.#logger.fatal(fields, message)
  }

  child(fields: object): Logger {
    return new NodeLogger(this.#logger.child(fields), this.#isRunning)
  }
}
