import type { CloseProgress, LogDirectory } from '#storage/directory/log-directory.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { HealthHooks } from '../hooks.js'

const STOP_PROGRESS_MS: Millis = 2000

/**
 * Waits until a log directory is closed, but gives up if it stays stalled. A stalled directory remains locked, because
 * its pending writes may still take effect. Never rejects.
 */
export async function awaitClose(
  directory: LogDirectory,
  closing: Promise<void>,
  { watches, logger }: { readonly watches: Pick<HealthHooks, 'unlessStalled'>; readonly logger: Logger },
): Promise<void> {
  try {
    if (await watches.unlessStalled(directory, closing)) return
    logger.error({ directory: directory.path }, 'stopping without closing a stalled log directory')
  } catch (error) {
    logger.error({ err: error, directory: directory.path }, 'a log directory was not closed cleanly')
  }
}

/** Returns a callback for `LogDirectory.close` that logs how far a long shutdown is. A short one logs nothing. */
export function logCloseProgress(
  { path }: LogDirectory,
  { clock, logger }: { readonly clock: Pick<Clock, 'now'>; readonly logger: Logger },
): CloseProgress {
  let loggedAt = clock.now()
  return (closedLogs, totalLogs) => {
    if (clock.now() - loggedAt < STOP_PROGRESS_MS) return
    loggedAt = clock.now()
    logger.info({ directory: path }, `stopping: ${closedLogs} of ${totalLogs} logs are synced to disk`)
  }
}
