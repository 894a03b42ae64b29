import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { Logger } from '../../runtime/ports.js'
import type { DirectoryWatches } from './directory-watches.js'

/**
 * Waits until a log directory is closed, but gives up if it stays stalled. A stalled directory remains locked, because
 * its pending writes may still take effect. Never rejects.
 */
export async function awaitClose(
  directory: LogDirectory,
  closing: Promise<void>,
  { watches, logger }: { readonly watches?: Pick<DirectoryWatches, 'unlessStalled'>; readonly logger: Logger },
): Promise<void> {
  try {
    if (await (watches?.unlessStalled(directory, closing) ?? closing.then(() => true))) return
    logger.error({ directory: directory.path }, 'stopping without closing a stalled log directory')
  } catch (error) {
    logger.error({ err: error, directory: directory.path }, 'a log directory was not closed cleanly')
  }
}
