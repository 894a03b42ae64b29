/** Preconditions of a move between log directories. A violation is a bug and ends the process. */
import { strict as assert } from 'node:assert'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'

/** A move truncates only its copy. */
export function expectCopy(copy: PartitionLog): void {
  if (copy.state.hasPlainName) assert.fail(`moves complete: ${copy.directoryPath} is a replica, and not a copy`)
}

/** A copy replaces a log only if it belongs to the same partition, and ends with the same offset. */
export function expectCompleteCopy(copy: PartitionLog, log: PartitionLog): void {
  const isSame = copy.topicId === log.topicId && copy.partition === log.partition
  if (isSame && copy.logEndOffset === log.logEndOffset && log.gatheredBytes === 0) return
  const [from, to] = [log, copy].map(({ directoryPath, logEndOffset }) => `${directoryPath} (end ${logEndOffset})`)
  assert.fail(`moves complete: ${to} cannot replace ${from}`)
}

/** A move deletes a log only while a directory has another one as the replica. */
export function expectSpareLog(
  replica: { readonly log: PartitionLog; readonly directory: LogDirectory },
  spare: PartitionLog,
): void {
  if (replica.log !== spare && replica.directory.get(spare.topic, spare.partition) === replica.log) return
  assert.fail(`moves complete: ${spare.directoryPath} is the last log of its replica`)
}
