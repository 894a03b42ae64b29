import type { Exposure } from '#storage/disk.js'
import { shellWord } from '../runtime/text.js'

/**
 * Returns the command that closes a directory which every user can read. It removes the group's access too, because a
 * mode such as 750 would share all new files with the group. If the directory belongs to another user, as a mount point
 * may, the command closes its entries instead, because the node itself would be locked out.
 */
export function closingCommand(path: string, { isShared, isOwn }: Exposure): string {
  return `chmod ${isShared ? 'o' : 'go'}= ${shellWord(path)}${isOwn ? '' : '/*'}`
}
