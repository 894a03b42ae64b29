import type { Logger } from './logger.js'

const ignore = (): void => {}

/** Discards all lines. */
export const silentLogger: Logger = {
  trace: ignore,
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
  fatal: ignore,
  child: () => silentLogger,
}
