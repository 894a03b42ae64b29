/** Formatting failed. The message uses Kafka's wording. */
export class StorageFormatError extends Error {
  override readonly name = 'FormatError'
}

/**
 * Converts a file system error of a log directory into a StorageFormatError with a remedy. Returns other errors
 * unchanged.
 */
export function unusableDirectory(path: string, error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException
  if (code === undefined || error instanceof StorageFormatError) return error
  const remedy = 'Make it a directory that this process can write to, or change log.dirs.'
  return new StorageFormatError(`${path} cannot be a log directory (${message}). ${remedy}`, { cause: error })
}
