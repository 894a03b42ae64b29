import type { Version } from '#src/serde/registry/types.js'
import { indented } from '../messages/json-text.js'

/** The line width for formatting schemas, chosen so that most field definitions fit on one line. */
const WIDTH = 90

export function schemaText({ type, schema }: Version): string {
  return type === 'PROTOBUF' ? schema.replaceAll('\r\n', '\n').trimEnd() : indented(schema, WIDTH)
}

/** The metadata and the rules of a version as JSON. Empty if it has neither. */
export function metadataAndRules({ metadata, ruleSet }: Version): string {
  return metadata || ruleSet
    ? indented(JSON.stringify({ metadata: metadata ?? undefined, ruleSet: ruleSet ?? undefined }), WIDTH)
    : ''
}

/** Returns the lines to diff for a version: its schema, references, metadata and rules. */
export function comparedLines(version: Version): string[] {
  const references = version.references.map(one => `Reference ${one.name}: ${one.subject}, version ${one.version}`)
  return [schemaText(version), references.join('\n'), metadataAndRules(version)]
    .filter(Boolean)
    .join('\n\n')
    .split('\n')
}
