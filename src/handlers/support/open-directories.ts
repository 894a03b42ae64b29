import type { OpenDirectory } from '#protocol/ottla/open-directories-tag.js'

export interface OpenDirectoryServices {
  /** Finds the directories of this node whose data every user of its machine can read. */
  readonly openDirectories?: { find(): Promise<OpenDirectory[]> }
}
