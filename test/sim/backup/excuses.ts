/** What the problems of a backup excuse. The first group of a pattern is its subject. Other sentences excuse nothing. */
const SENTENCES = {
  /** The partition may be empty or old, and so may the offsets in it. */
  stale: /^(\S+) cannot be read, and /,
  /** The partition may start later than it did, so groups may miss records. */
  deleted: /^(\S+): records before offset \d+ were deleted during the backup/,
  /** Keys of the partition may have an earlier value, or none. */
  overtaken: /^Compaction kept overtaking the backup, so keys of (\S+) /,
  /** The partition may have keys whose tombstones it lacks. */
  undeleted: /^(\S+) may have deleted keys/,
  /** The transactions of the producer may be split. */
  split: /^The last transaction of producer (\d+) is not proven/,
  /** Groups may be absent or old. */
  groups: /^Some groups cannot be read()/,
}
const UNREAD = /^(\S+) cannot be read at offsets (\d+) to (\d+)/

export function isExcused(problems: readonly string[], kind: keyof typeof SENTENCES, subject = ''): boolean {
  return problems.some(problem => SENTENCES[kind].exec(problem)?.[1] === subject)
}

export function isReportedUnread(problems: readonly string[], partition: string, offset: number): boolean {
  return problems.some(problem => {
    const [, name, first, last] = UNREAD.exec(problem) ?? []
    return name === partition && offset >= Number(first) && offset <= Number(last)
  })
}
