/** What the problems of a backup excuse. A sentence that is not listed here excuses nothing. */
const SENTENCES = {
  /** The partition may be empty or old, and so may the offsets in it. */
  stale: /^(\S+) cannot be read, and /,
  /** Groups may miss the deleted records of the partition. */
  deleted: /^(\S+): offsets \d+ to \d+ were deleted/,
  /** Keys of compacted partitions may have an earlier value, or none. */
  overtaken: /^Compaction kept overtaking the backup()/,
  /** The transactions of the producer may be split. */
  split: /^The last transaction of producer (\d+) is not proven/,
  /** Groups may be absent or old. */
  groups: /^Some groups cannot be read()/,
}

export function isExcused(problems: readonly string[], kind: keyof typeof SENTENCES, subject = ''): boolean {
  return problems.some(problem => SENTENCES[kind].exec(problem)?.[1] === subject)
}
