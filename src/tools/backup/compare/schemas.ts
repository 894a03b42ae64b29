import { SCHEMAS_TOPIC } from '../../../kafka-client/admin/topics.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { Report, textOf } from '../../transfer/report.js'
import { findUnknownIds, joinIds, listSchemaIds } from '../../transfer/schema-ids.js'
import { replayRecords } from '../../transfer/schema-merge.js'
import { isSelected } from '../../transfer/source/selection.js'
import { readSavedSchemas } from '../format/saved-schemas.js'
import type { Context } from './context.js'

/** Reports the topics whose saved records name schemas that the backup lacks, unless its flags have accepted that. */
export async function findMissingSchemas({ manifest, findings, signal, schemaIds }: Context, store: ObjectStore) {
  const topics = manifest.topics
    .map(topic => ({ name: topic.name, ids: joinIds(topic.schemaIds ?? [], schemaIds.get(topic.name)?.ids ?? []) }))
    .filter(({ ids }) => ids.length > 0)
  if (topics.length === 0 || !isSelected(manifest.selection, SCHEMAS_TOPIC)) return
  const known = listSchemaIds(replayRecords(await readSavedSchemas({ store, signal }, manifest)))
  const report = new Report(manifest)
  for (const { name, ids } of topics) report.add(findUnknownIds(name, ids, known, '--registry'))
  for (const problem of report.problems) findings.add('wrong', textOf(problem))
}
