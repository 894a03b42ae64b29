/** Suggests how to repair a failed log directory, based on the error code of the operating system. */
export function remedyOf(error: Error): string {
  switch ((error.cause as NodeJS.ErrnoException | undefined)?.code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return 'Free space on the disk'
    case 'EMFILE':
    case 'ENFILE':
      return 'Raise the limit of open files (ulimit -n)'
    case 'EACCES':
    case 'EPERM':
    case 'EROFS':
      return 'Allow this process to write there'
    default:
      return 'Repair the disk'
  }
}
