import { isUtf8 } from 'node:buffer'
import { DIFFERENT_TYPE, type Format, FormatError, type ParsedSchema, type ParseOptions } from '../format.js'
import { spellAsDecimal } from '../java-numbers.js'
import { memberOf, parseJson, printJson, sortedKeys, textOf } from '../json-text.js'
import { parseJsonValue } from '../json-values.js'
import { jsonAllowedTexts } from './allowed-texts.js'
import { jsonIncompatibilities } from './compatibility.js'
import { SCHEMA_SYNTAX, SchemaDocument } from './document.js'
import { jsonFieldType } from './field-type.js'
import { changeJsonTags, jsonTags } from './tags.js'
import { jsonTemplate } from './template.js'
import { isValid, validate } from './validate.js'

interface ParsedJson extends ParsedSchema {
  document(): SchemaDocument
}

export const jsonFormat: Format = { parse }

function parse(source: string, { references = [], lenient = false }: ParseOptions = {}): ParsedJson {
  const root = parseJson(source, SCHEMA_SYNTAX)
  let checked = lenient ? undefined : new SchemaDocument(root, references)
  const document = () => (checked ??= new SchemaDocument(root, references))
  const text = printJson(root, spellAsDecimal)
  const properties = memberOf(root, 'properties')
  return {
    type: 'JSON',
    document,
    text,
    recordName: textOf(root, 'title'),
    messages: [],
    fieldNames: properties instanceof Map ? [...properties.keys()] : [],
    normalized: () => printJson(sortedKeys(root), spellAsDecimal),
    formatted: () => text,
    inlineTags: () => jsonTags(document()),
    withTags(changes) {
      const copy = new SchemaDocument(parseJson(source, SCHEMA_SYNTAX), references)
      changeJsonTags(copy, changes)
      return printJson(copy.root, spellAsDecimal)
    },
    incompatibilities: (writer, roles) =>
      writer.type === 'JSON'
        ? jsonIncompatibilities(document(), (writer as ParsedJson).document(), roles)
        : [DIFFERENT_TYPE],
    // Decode without validating. Serializers do not validate by default, so stored payloads may violate the schema.
    decode: payload => ({ json: printJson(parseJson(payloadText(payload))) }),
    read(payload, fields) {
      const value = parseJsonValue(payloadText(payload), fields)
      if (value === undefined) throw new FormatError('Invalid JSON payload')
      return value
    },
    allowedTexts: path => jsonAllowedTexts(document(), path),
    fieldType: path => jsonFieldType(document(), path),
    template: () => jsonTemplate(document(), value => isValid(document(), value)),
    encode(json) {
      const value = parseJson(json, { uniqueKeys: true })
      validate(document(), value, json.length)
      return Buffer.from(printJson(value))
    },
  }
}

function payloadText(payload: Uint8Array): string {
  if (!isUtf8(payload)) throw new FormatError('Invalid JSON payload: it is not UTF-8')
  return Buffer.from(payload.buffer, payload.byteOffset, payload.length).toString()
}
