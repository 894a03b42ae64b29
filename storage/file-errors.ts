/*
 * What the errors of file calls mean, after the manual pages of Linux and macOS and the codes that libuv gives the
 * errors of Windows. The kind of an error and the call decide what happens:
 *
 *   call                         kind                   outcome
 *   write, truncate, sync        any                    offline, because the state of the bytes is unknown
 *   sync of a folder             unsupported            skipped, because the file system has no such sync
 *   removal of a leftover        any but failed         tried again later
 *   set a time, measure space    denied, unsupported    skipped
 *   any other                    shortage, busy         repeated, since it had no effect (system/node-patience.ts)
 *   any other                    any other              offline, because the log cannot continue without the call
 */
import { constants } from 'node:os'

export type FileErrorKind = keyof typeof CODES | 'other'

const CODES = {
  /** The process or the machine lacks descriptors, memory or locks for now. */
  shortage: ['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS', 'EAGAIN', 'EINTR', 'ENOLCK'],
  /** Another program uses the file. */
  busy: ['EBUSY', 'ETXTBSY'],
  denied: ['EACCES', 'EPERM'],
  unsupported: ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'ENOTTY'],
  full: ['ENOSPC', 'EDQUOT', 'EMLINK', 'EFBIG'],
  /** The device, the file system or its server has failed. Linux makes a file system read-only after an error. */
  failed: ['EIO', 'EROFS', 'ENXIO', 'ENODEV', 'ENOTCONN', 'EBADMSG', 'EUCLEAN'],
} as const

/** The number of "structure needs cleaning" on Linux, which Node.js does not list. */
const EUCLEAN = 117

/** The code of an error, such as 'EPERM'; '' if it has none. */
export function codeOf(error: unknown): string {
  const { code, errno } = (error ?? {}) as { code?: unknown; errno?: unknown }
  if (typeof code !== 'string') return ''
  if (!/^(UNKNOWN$|Unknown system error)/.test(code)) return code
  // libuv has no name for some errors, among them EDQUOT, ESTALE and ENOLCK, so look their number up.
  const number = Math.abs(Number(errno ?? /\d+/.exec(code)?.[0]))
  const names = Object.entries({ ...constants.errno, EUCLEAN })
  return names.find(([, known]) => known === number)?.[0] ?? (Number.isNaN(number) ? code : 'EUNKNOWN')
}

export function kindOf(error: unknown): FileErrorKind {
  const code = codeOf(error)
  const found = Object.entries<readonly string[]>(CODES).find(([, codes]) => codes.includes(code))
  return (found?.[0] ?? 'other') as FileErrorKind
}

/** Whether the file system does not offer an operation, or not to this user. */
export function isUnavailable(error: unknown): boolean {
  return kindOf(error) === 'unsupported' || kindOf(error) === 'denied'
}

/** Says what an operator can do about an error of the operating system. */
export function remedyFor(error: unknown): string {
  const code = codeOf(error)
  if (code === 'EMFILE' || code === 'ENFILE') return 'Raise the limit of open files (ulimit -n)'
  if (code === 'EROFS') return 'Allow this process to write there'
  if (code === 'ESTALE' || code === 'ENOTCONN') return 'Mount the file system again'
  if (code === 'ENOLCK') return 'Enable file locks on the mount'
  if (code === 'EMLINK') return 'Use a file system that allows more folders'
  if (code === 'EFBIG') return 'Raise the limit of the file size (ulimit -f), or lower segment.bytes'
  switch (kindOf(error)) {
    case 'shortage':
      return 'Give the machine more memory'
    case 'busy':
      return 'Stop the program that uses the file'
    case 'denied':
      return 'Allow this process to write there'
    case 'unsupported':
      return 'Use a file system that supports this operation'
    case 'full':
      return 'Free space on the disk (`ottla set-aside list` shows records that you could export and delete)'
    default:
      return 'Repair the disk'
  }
}
