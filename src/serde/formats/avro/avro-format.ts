import { Budget } from '../budget.js'
import { flatParser } from '../flat-objects.js'
import { DIFFERENT_TYPE, type Format, type ParsedSchema, type ParseOptions, type TagChange } from '../format.js'
import { changeTags, tagsAt } from '../inline-tags.js'
import { JSON_OUTPUT, VALUE_OUTPUT } from '../readable/outputs.js'
import { avroAllowedTexts } from './allowed-texts.js'
import { avroIncompatibilities } from './compatibility.js'
import { decodeAvro, type FieldSubset, selectFields } from './decode.js'
import { encodeAvro } from './encode.js'
import { avroFieldType } from './field-type.js'
import { AvroLayout } from './layout.js'
import { findIgnoredLogicalTypes } from './logical-types.js'
import { type AvroSchema, parseAvro } from './parse.js'
import { printAvro } from './print.js'
import { resolveAvro } from './resolve.js'
import { avroTemplate } from './template.js'
import type { AvroType, RecordType } from './types.js'

interface ParsedAvro extends ParsedSchema {
  readonly root: AvroType
  readonly layout: AvroLayout
}

export const avroFormat: Format = { parse }

function parse(source: string, options: ParseOptions = {}): ParsedAvro {
  const { root, referenced, defined } = parseAvro(source, options)
  const text = printAvro(root, referenced, 'stored')
  const layout = new AvroLayout(root)
  const selections = new WeakMap<ReadonlySet<string>, FieldSubset | undefined>()
  const select = (fields: ReadonlySet<string>) => {
    if (!selections.has(fields)) selections.set(fields, selectFields(layout, fields))
    return selections.get(fields)
  }
  let parseFlat: ReturnType<typeof flatParser> | undefined
  return {
    type: 'AVRO',
    root,
    layout,
    text,
    recordName: root.kind === 'record' ? root.fullName : undefined,
    messages: [],
    fieldNames: root.kind === 'record' ? [...root.fields.keys()] : [],
    // Parse the result again, because normalization can change names and an invalid schema must not be stored.
    normalized: () => parse(printAvro(root, referenced, 'normalized'), options).text,
    identity: () => printAvro(root, [], 'sorted'),
    formatted: format => (format === 'resolved' ? printAvro(root, [], 'stored') : text),
    warnings: () => findIgnoredLogicalTypes(root),
    inlineTags: () => tagsOf(defined),
    withTags: changes => tagged(parseAvro(source, options), changes),
    incompatibilities: (writer, roles) =>
      writer.type === 'AVRO' ? avroIncompatibilities(root, (writer as ParsedAvro).root, roles) : [DIFFERENT_TYPE],
    decode: payload => ({ json: decodeAvro(layout, payload, JSON_OUTPUT) }),
    read: (payload, fields) => decodeAvro(layout, payload, VALUE_OUTPUT, fields && select(fields)),
    resolve: (writer, payload) => resolveAvro(layout, (writer as ParsedAvro).layout, payload),
    encode: (json, _message, prefix) => {
      if (root.kind === 'record') parseFlat ??= flatParser([...root.fields.keys()])
      return encodeAvro(layout, json, parseFlat?.(json), prefix)
    },
    writesPrefix: true,
    allowedTexts: path => avroAllowedTexts(layout, path),
    fieldType: path => avroFieldType(layout, path),
    template: () => avroTemplate(layout),
  }
}

/** Changes the tags in the given schema. A path is `[NAMESPACE.]RECORD` or `[NAMESPACE.]RECORD.FIELD`. */
function tagged({ root, referenced, defined }: AvroSchema, changes: readonly TagChange[]): string {
  const budget = new Budget('The change of tags')
  const records = new Map<string, RecordType>()
  for (const type of defined.toReversed())
    if (type.kind === 'record') records.set(type.name, type).set(type.fullName, type)
  for (const change of changes) {
    const path = change.entityPath
    const dot = Math.max(path.lastIndexOf('.'), 0)
    const target =
      change.entityType === 'sr_record'
        ? records.get(path)
        : records.get(path.slice(0, dot))?.fields.get(path.slice(dot + 1))
    changeTags(target?.properties, change, budget)
  }
  return printAvro(root, referenced, 'stored')
}

/** Lists the tags of the records defined in this schema. Referenced schemas are excluded, as they are read-only. */
function tagsOf(defined: AvroSchema['defined']): TagChange[] {
  const budget = new Budget('The list of tags')
  return defined
    .filter(type => type.kind === 'record')
    .flatMap(({ fullName, properties, fields }) => [
      ...tagsAt('sr_record', fullName, properties, budget),
      ...[...fields.values()].flatMap(field =>
        tagsAt('sr_field', `${fullName}.${field.name}`, field.properties, budget),
      ),
    ])
}
