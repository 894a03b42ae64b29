import type { LogDirectory } from '#storage/log-directory.js'
import type { Logger } from '../../runtime/ports.js'
import type { DirectoryWatches } from './directory-watches.js'

/** Waits until a log directory is closed. If it stays stalled, releases it as a crash would. Never rejects. */
export async function awaitClose(
  directory: LogDirectory,
  closing: Promise<void>,
  { watches, logger }: { readonly watches?: Pick<DirectoryWatches, 'unlessStalled'>; readonly logger: Logger },
): Promise<void> {
  try {
    if (await (watches?.unlessStalled(directory, closing) ?? closing.then(() => true))) return
    logger.error({ directory: directory.path }, 'a stalled log directory was not closed: the next start recovers it')
    directory.abandon()
  } catch (error) {
    logger.error({ err: error, directory: directory.path }, 'a log directory was not closed cleanly')
  }
}
