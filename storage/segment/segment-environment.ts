import type { DirectoryIo } from '../directory-io.js'
import type { Disk } from '../disk.js'
import type { HeaderCursor } from './header-cursor.js'
import type { IndexPageCache } from './index-page-cache.js'

/** What a segment needs of its log directory. `LogEnvironment` implements it, and explains the members. */
export interface SegmentEnvironment {
  readonly io: DirectoryIo
  readonly disk: Disk
  readonly pages: IndexPageCache
  readonly scratch: Buffer
  readonly cursor: HeaderCursor
  bytesRemoved: number
  isDamage(error: unknown): boolean
  isRepaired(path: string): boolean
  suspect(path: string): void
  onRestored(path: string, why: string): void
}
