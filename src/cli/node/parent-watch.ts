import { fstatSync } from 'node:fs'

/** How often the parent process is looked up, ms. */
const POLL_MS = 200

export const PARENT_ENDED = 'the parent process ended'

/**
 * Finds out when the program that started this process has ended, even by SIGKILL. No signal tells that on all systems,
 * so there are three signs:
 *
 * - The parent process is gone.
 * - The pipe of standard input is closed. This sign also works through a launcher that stays alive, such as npx, and it
 *   lets a program on Windows stop the node in a controlled way. It counts only once the node is ready, because a pipe
 *   that is closed earlier was inherited or was never meant to stay open.
 * - The pipe of standard output has no reader before the node is ready. The program has then ended during the start,
 *   possibly before this process could note the id of its parent.
 */
export class ParentWatch {
  readonly #onEnd: (reason: string) => void
  readonly #timer: NodeJS.Timeout
  readonly #input = isPipe(0) ? process.stdin : null
  #isReady = false

  /** Starts watching. `onEnd` may be called more than once. */
  constructor(onEnd: (reason: string) => void) {
    this.#onEnd = onEnd
    const parent = process.ppid
    this.#timer = setInterval(() => {
      // Unix gives an orphan a new parent id. Windows keeps the old id, so also check that the process exists.
      if (process.ppid !== parent || !exists(parent)) onEnd(PARENT_ENDED)
    }, POLL_MS)
    const onInputEnd = (): void => {
      if (this.#isReady) onEnd('standard input was closed')
    }
    this.#input?.on('end', onInputEnd).on('error', onInputEnd).resume()
  }

  /** Handles a broken standard output pipe. Before the node is ready, this is taken as the parent's exit. */
  outputClosed(): void {
    if (!this.#isReady) this.#onEnd(PARENT_ENDED)
  }

  /** Call it after the node has logged that it is ready. */
  ready(): void {
    this.#isReady = true
  }

  /** Stops watching, so that the process can exit. */
  close(): void {
    clearInterval(this.#timer)
    this.#input?.destroy()
  }
}

/**
 * Recognizes a pipe by excluding the other kinds of files, because some programs use a socket as a pipe, and Windows
 * does not report pipes as such.
 */
function isPipe(descriptor: number): boolean {
  try {
    const stats = fstatSync(descriptor)
    return !stats.isFile() && !stats.isCharacterDevice() && !stats.isDirectory()
  } catch {
    return false
  }
}

function exists(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}
