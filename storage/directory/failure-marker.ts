import type { Disk } from '../disk.js'
import { failureMarkerName } from '../file-names.js'
import type { LogEnvironment } from '../log/log-environment.js'

/**
 * The file `io-failed`, which tells the next start about a disk error. After a failed sync, Linux keeps the pages in
 * its cache but marks them as written. A broker that restarts without a reboot would read those bytes, and its syncs
 * would succeed without writing them. So that start writes all unsynced batches again.
 *
 * The marker needs no free block, because it is empty, and no sync, because a reboot ends the danger. We ignore an
 * error in creating it: the logs that sync their writes do not depend on it (see `rewriteUnsynced`).
 */
export class FailureMarker {
  readonly #system: Disk
  readonly #environment: LogEnvironment
  readonly #path: string
  #isDue = false

  /** `system` is the disk without the write queue, which stops at the first error. */
  constructor(system: Disk, environment: LogEnvironment) {
    this.#system = system
    this.#environment = environment
    this.#path = `${environment.path}/${failureMarkerName}`
    environment.hadFailure = environment.failure === null && system.exists(this.#path)
  }

  /** Creates the marker in the background, since a failing disk may be slow. */
  write(): void {
    this.#isDue = true
    const threads = this.#environment.io.mode === 'inline' ? null : this.#system.threads!()
    if (threads === null) this.close()
    threads?.open(this.#path, { create: true }).then(file => {
      this.#isDue = false
      return threads.close(file).catch(ignore)
    }, ignore)
  }

  /** Creates the marker now if `write` has not finished, because the process may be about to exit. */
  close(): void {
    try {
      if (this.#isDue) this.#system.open(this.#path, { create: true }).close()
    } catch {
      // See the comment of the class.
    }
    this.#isDue = false
  }

  /** Removes the marker of an earlier process once the queued rewrites are done. Call this after all recovery. */
  remove(): void {
    const environment = this.#environment
    if (!environment.hadFailure) return
    environment.hadFailure = false
    const remove = () => environment.guarded(`removing ${this.#path}`, () => environment.disk.remove(this.#path))
    // If the directory fails again, the marker must stay.
    environment.io.whenAllWritten().then(remove).catch(ignore)
  }
}

function ignore(): void {}
