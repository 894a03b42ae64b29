/*
 * The file `scrub-checkpoint` of a log directory tells the scrubber where to continue after a restart. It holds a
 * partition and an offset, such as `orders-0 4200`.
 */

import type { LogDirectory } from '#storage/directory/log-directory.js'
import { readIfPresent } from '#storage/disk.js'

const FILE_NAME = 'scrub-checkpoint'

export interface ScrubPosition {
  /** The name of a partition, and an offset in it. */
  readonly name: string
  readonly offset: number
}

/**
 * Reads the position, or resolves with null if the file is missing or malformed. The file is only a hint, so it has no
 * checksum and is never synced.
 */
export async function readScrubPosition({ io, path, offline }: LogDirectory): Promise<ScrubPosition | null> {
  const read = () => readIfPresent(io.disk, `${path}/${FILE_NAME}`) ?? ''
  const match = offline === null ? /^(\S+) (\d{1,15})\n$/.exec(String(await io.read(read).catch(() => ''))) : null
  return match && { name: match[1]!, offset: Number(match[2]) }
}

/** Stores the scrubber's position. A null position removes the file, after a complete scrub. Throws LogError. */
export function writeScrubPosition(directory: LogDirectory, position: ScrubPosition | null): void {
  directory.writeHint(FILE_NAME, position && Buffer.from(`${position.name} ${position.offset}\n`))
}
