/** Preconditions of moving a replica to another directory or broker. A violation is a bug and ends the process. */
import { strict as assert } from 'node:assert'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { PartitionImage } from '../../metadata/image.js'

/** Asserts that a directory move truncates only the future replica, never the current log. */
export function expectFutureLog(future: PartitionLog): void {
  if (future.hasPlainName) assert.fail(`moves complete: ${future.directoryPath} is a replica, and not a copy`)
}

/** Asserts that a future replica has the same topic id, partition and end offset as the log that it replaces. */
export function expectCompleteFutureLog(future: PartitionLog, log: PartitionLog): void {
  const isSame = future.topicId === log.topicId && future.partition === log.partition
  if (isSame && future.logEndOffset === log.logEndOffset && log.gatheredBytes === 0) return
  const [from, to] = [log, future].map(({ directoryPath, logEndOffset }) => `${directoryPath} (end ${logEndOffset})`)
  assert.fail(`moves complete: ${to} cannot replace ${from}`)
}

/** Asserts that `spare`, which a move is about to delete, is not the replica's only log. */
export function expectSpareLog(
  replica: { readonly log: PartitionLog; readonly directory: LogDirectory },
  spare: PartitionLog,
): void {
  if (replica.log !== spare && replica.directory.get(spare.topic, spare.partition) === replica.log) return
  assert.fail(`moves complete: ${spare.directoryPath} is the last log of its replica`)
}

/** Asserts that this broker is not the only ISR member of a partition that it is about to hand over. */
export function expectDispensable(name: string, nodeId: number, { isr }: Pick<PartitionImage, 'isr'>): void {
  if (isr.length === 1 && isr[0] === nodeId)
    assert.fail(`the last in-sync replica is not given up: ${name} on node ${nodeId}`)
}
