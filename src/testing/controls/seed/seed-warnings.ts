import { topicConfigOf } from '../../../config/topic-config.js'
import { ImportCheck, type ImportWarning } from '../../../kafka-client/imports/import-check.js'
import { ResourceType } from '../../../metadata/image.js'
import { choosePartition } from '../data/batches.js'
import { existingTopic } from '../data/create-topics.js'
import type { Operation } from '../data/operation.js'
import type { TopicRecords } from '../data/record-input.js'

/** Predicts what a topic will do to the records of a seed. Each message begins with its place in the seed. */
export async function findWarnings(operation: Operation, input: TopicRecords): Promise<ImportWarning[]> {
  const { topic, records, place } = input
  const partitionCount = (await operation.retry(() => existingTopic(operation, topic))).partitions.length
  const rules = topicConfigOf(operation.config, operation.image.configs.of(ResourceType.TOPIC, topic))
  const example = (option: string) => `${topic}: { ${option}: true, records: [...] }`
  const remedies = { newTimestamps: example('newTimestamps'), repartition: example('repartition') }
  const warnings: ImportWarning[] = []
  let index = 0
  const check = new ImportCheck({ topic, partitionCount, rules, remedies }, ({ kind, message }) => {
    warnings.push({ kind, message: (kind === 'partition' ? place : place.at(index)).describe(message) })
  })
  const { wallTime } = operation
  for (const record of records) {
    index = record.index
    check.add(record, choosePartition(record, partitionCount), wallTime)
  }
  check.finish()
  return warnings
}
