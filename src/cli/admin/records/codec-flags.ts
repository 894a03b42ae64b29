/** The flags with which `consume` and `produce` choose the formats and schemas of keys and values. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { type Decoding, PLAIN_FORMATS } from '../../../serde/types.js'
import { nonEmpty, once } from '../../flag-values.js'
import { protoPath, registryOption } from '../definition.js'

const FORMATS: readonly Decoding[] = ['auto', 'schema', ...PLAIN_FORMATS]

export function addCodecOptions(command: Command): Command {
  const add = (option: Option) => command.addOption(option.helpGroup('Formats and schemas (docs/use/records.md):'))
  add(registryOption())
  add(new Option('--no-registry', 'use no registry, and take a schema file as the schema of the records'))
  for (const part of ['key', 'value']) {
    const name = (flag: string, about: string) => add(new Option(`--${part}-${flag}`, about).argParser(once(nonEmpty)))
    add(new Option(`--${part}-format <format>`, `the format of ${part}s`).choices(FORMATS).argParser(format))
    name('schema <file>', `an .avsc, .proto or .json file for ${part}s; when reading, the reader's schema`)
    name('subject <subject>', `the subject of ${part}s (default: TOPIC-${part})`)
    name('message <name>', `the Protobuf message of ${part}s (default: the first one)`)
  }
  return add(protoPath())
}

function format(text: string): string {
  if (FORMATS.includes(text as Decoding)) return text
  const isSchemaType = /^(avro|proto(buf)?|json[-_]?schema)$/i.test(text)
  const hint = isSchemaType ? 'Avro, Protobuf and JSON Schema need only --registry URL or a schema file. ' : ''
  throw new InvalidArgumentError(`${hint}Allowed choices are ${FORMATS.join(', ')}.`)
}
