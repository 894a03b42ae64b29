import { HttpError } from '../../base/http.js'
import { FormatError, type ParsedSchema } from '../formats/format.js'
import type { SchemaId } from '../framing.js'
import { listTopicSubjects } from './own-schema-ids.js'
import type { SchemaLookup } from './schema-lookup.js'

/**
 * What a search has covered. 'topic' means all schemas that the topic's records should have. 'versions' means only the
 * versions of one type of record, because its subject is not named after the topic, as with dead letters.
 */
export type SearchedSchemas = 'topic' | 'versions' | 'failed'

interface SchemaUse {
  readonly topic: string
  readonly subject: string
  readonly id: SchemaId
  readonly schema: ParsedSchema
}

/**
 * Passes each version of the topic's subjects to `isEnough`, newest first, until that returns true. If the schema of
 * the record is not among them, the subjects that have it are searched too. The limits of `lookup` bound the search.
 */
export async function searchRelatedSchemas(
  lookup: SchemaLookup,
  { topic, subject, id, schema }: SchemaUse,
  isEnough: (schema: ParsedSchema) => boolean,
): Promise<SearchedSchemas> {
  const search = async (subjects: readonly string[]): Promise<boolean> => {
    let hasSchema = false
    for (const name of new Set(subjects)) {
      for (const version of (await lookup.versionsOf(name)).reverse()) {
        const found = await lookup.byVersion(name, version)
        if (isEnough(found)) return true
        hasSchema ||= found.text === schema.text
      }
    }
    return hasSchema
  }
  try {
    if (await search(await listTopicSubjects(lookup, topic, subject))) return 'topic'
    return typeof id === 'number' && (await search(await lookup.subjectsWithId(id))) ? 'versions' : 'failed'
  } catch (error) {
    if (error instanceof HttpError || error instanceof FormatError) return 'failed'
    throw error
  }
}
