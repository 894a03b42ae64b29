/**
 * Thrown inside `DirectoryIo.withoutWaiting` by a read that might wait for the device. It is no failure: nothing was
 * read, and the directory stays online. It has the code of a disk error, so that no caller mistakes it for a damaged
 * file.
 */
export class ColdRead extends Error {
  readonly code = 'EWOULDBLOCK'
  readonly path: string
  /** Reads the missing part off the event loop, so that the next attempt gets further. Rejects with a disk error. */
  readonly load: () => Promise<void>

  constructor(path: string, load: () => Promise<void>) {
    // A cold read is an ordinary event, and a stack trace would cost more than the read.
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    super(`${path} cannot be read without waiting for the device`)
    Error.stackTraceLimit = stackTraceLimit
    this.path = path
    this.load = load
  }
}
