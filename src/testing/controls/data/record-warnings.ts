import type { TopicConfig } from '../../../config/topic-config.js'
import { ImportCheck, type ImportTarget, type ImportWarning } from '../../../kafka-client/imports/import-check.js'
import { choosePartition } from './batches.js'
import type { Operation } from './operation.js'
import type { TopicRecords } from './record-input.js'

/**
 * Returns warnings about what the topic's configs and partition count will do to these records. Each message begins
 * with the location of the records in the seed file or the arguments. The topic need not exist yet.
 */
export function findWarnings(
  operation: Operation,
  { topic, records, place }: TopicRecords,
  target: Pick<ImportTarget, 'partitionCount' | 'remedies'> & { readonly rules: TopicConfig },
): ImportWarning[] {
  const warnings: ImportWarning[] = []
  let index = 0
  const check = new ImportCheck({ topic, ...target }, ({ kind, message }) => {
    warnings.push({ kind, message: (kind === 'partition' ? place : place.at(index)).describe(message) })
  })
  // Use real time even if the clock is virtual. Advancing that clock before the write does not make a record older.
  const wallTime = operation.node.parts!.ports.clock.wallTime()
  for (const record of records) {
    index = record.index
    check.add(record, choosePartition(record, target.partitionCount), wallTime)
  }
  check.finish()
  return warnings
}
