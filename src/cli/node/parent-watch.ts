import { fstatSync } from 'node:fs'

/** How often to check that the parent process still exists. */
const POLL_MS = 200

export const PARENT_ENDED = 'the parent process ended'

/**
 * Detects when the program that started this process has ended, even by SIGKILL. There is no portable notification
 * for that, so this watches for three signs:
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
 * Whether a file descriptor is a pipe. `isFIFO` is not enough: some programs use a socket instead, and Windows does not
 * report pipes as FIFOs. So anything but a file, directory or character device counts.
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
