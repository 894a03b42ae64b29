import { batchPositions } from '#protocol/records/batch.js'
import { Violation } from './history.js'
import { batchAt, type LoggedBatch } from './logs.js'

/** The batches of a response for `offset` must be those that the history has from there on, without a gap. */
export function expectOfHistory(name: string, history: readonly LoggedBatch[], offset: number, bytes: Buffer): void {
  let index = history.findIndex(({ lastOffset }) => lastOffset >= offset)
  const textOf = (each?: LoggedBatch) => each && `${each.baseOffset}-${each.lastOffset}/${each.leaderEpoch}/${each.crc}`
  for (const at of batchPositions(bytes)) {
    const [found, expected] = [textOf(batchAt(bytes, at, 0)), textOf(history[index++])]
    if (found === expected) continue
    throw new Violation(`remote reads follow the leader: ${name} from ${offset} has ${found} instead of ${expected}`)
  }
}
