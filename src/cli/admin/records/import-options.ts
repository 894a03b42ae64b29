/** The input format flags of `ottla produce`. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { usage } from '../../../kafka-client/failure.js'
import type { Note } from '../../../serde/files/entries.js'
import { encodingNamed, formatOfFile, INPUT_FORMATS, type InputFormat } from '../../../serde/files/input-names.js'
import { integer, listed, nonEmpty, once, repeated } from '../../flag-values.js'

/** The place of a record in the input. `item` counts from 1 among the records that begin on the line. */
export interface InputPlace {
  readonly line: number
  readonly item: number
}

export interface ImportFlags {
  readonly file?: string
  readonly format?: InputFormat
  readonly json?: boolean
  readonly raw?: boolean
  readonly keySeparator?: string
  readonly encoding?: string
  readonly startLine?: InputPlace
  readonly delimiter?: string
  readonly headerLine?: number
  readonly columns?: readonly string[]
  readonly dateFormat?: readonly string[]
  readonly timeZone?: string
  readonly keyColumn?: string
  readonly timestampColumn?: string
  readonly textColumns?: readonly string[]
  readonly decimalMark?: '.' | ','
  readonly columnDots?: 'nested' | 'literal'
  readonly nullCells?: 'unquoted' | 'empty'
}

const CSV_FLAGS = [
  'delimiter',
  'headerLine',
  'columns',
  'dateFormat',
  'timeZone',
  'textColumns',
  'decimalMark',
  'columnDots',
  'nullCells',
] as const
/** These flags name a column of a CSV file, or a field if the input is JSON. */
const FIELD_FLAGS = ['keyColumn', 'timestampColumn'] as const
export const COLUMN_FLAGS = [...CSV_FLAGS, ...FIELD_FLAGS]

export function addImportOptions(command: Command): Command {
  const adder = (group: string, conflicts: string[]) => (flags: string, about: string) => {
    const option = new Option(flags, about).conflicts(conflicts).helpGroup(group)
    command.addOption(option)
    return option
  }
  const input = adder('Input:', ['raw'])
  input('--format <format>', "input format (default: by the file's extension, otherwise lines)").choices(INPUT_FORMATS)
  input('--encoding <name>', 'character encoding, such as windows-1252 or utf-16 (default: utf-8)').argParser(
    once(encoding),
  )
  input('--start-line <line>', 'skip the records before this line').argParser(once(place))

  const field = adder('CSV and JSON:', ['keySeparator', 'raw'])
  field('--key-column <name>', 'the column or field of the key').argParser(once(nonEmpty)).conflicts('key')
  field('--timestamp-column <name>', 'the column or field of the timestamp').argParser(once(nonEmpty))

  const csv = adder('CSV with a header:', ['keySeparator', 'raw'])
  csv('--columns <names>', 'import only these columns').argParser(listed(nonEmpty))
  csv('--date-format <pattern>', 'such as dd.MM.yyyy (repeatable)').argParser(repeated(nonEmpty))
  csv('--time-zone <name>', 'of times without one, such as Europe/Berlin').argParser(once(nonEmpty))
  csv('--text-columns <names>', 'read these columns as text, even if they look like numbers').argParser(
    listed(nonEmpty),
  )
  csv('--delimiter <character>', 'column delimiter (default: detect comma, semicolon, tab or |)').argParser(
    once(delimiter),
  )
  csv('--decimal-mark <mark>', 'point or comma (default: detect it from the numbers)').argParser(once(mark))
  csv('--column-dots <meaning>', 'whether a column named a.b becomes a nested field').choices(['nested', 'literal'])
  csv('--null-cells <cells>', 'which empty cells are null').choices(['unquoted', 'empty'])
  csv('--header-line <line>', 'line with the column names (default: the first after any title)').argParser(
    once(integer(1)),
  )
  return command
}

/** Chooses the input format. Flags such as --json and --key-separator take precedence over the file extension. */
export function chooseInputFormat(flags: ImportFlags, note: Note): InputFormat {
  const ofFile = formatOfFile(flags.file ?? '')
  const named = flags.format ?? ofFile
  const columnFlag = COLUMN_FLAGS.find(name => flags[name] !== undefined)
  const hasOnlyFieldFlags = FIELD_FLAGS.some(name => name === columnFlag)
  if (hasOnlyFieldFlags && (named === 'json' || named === 'jsonl')) return named

  const implied = columnFlag ? 'csv' : flags.keySeparator === undefined ? undefined : 'lines'
  const format = flags.format ?? implied ?? (flags.json ? 'records' : (ofFile ?? 'lines'))
  if (implied !== undefined && format !== implied) {
    const flag = (columnFlag ?? 'keySeparator').replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    throw usage(`--${flag} cannot be used with --format ${format}`)
  }
  const packed = format === 'lines' && flags.format === undefined && !flags.raw && packedAdvice(flags.file ?? '')
  if (packed)
    throw usage(`${flags.file} seems to be ${packed}. --raw writes the file as one value, and --format lines its lines`)
  if (format === 'records' && ofFile === 'csv' && flags.format === undefined) {
    note('--json reads JSON records, whatever the name of the file is. For CSV, add --format csv')
  }
  if (implied === 'lines' && ofFile === 'csv' && flags.format === undefined && flags.startLine === undefined) {
    note('with --key-separator, the first line is a record too. For CSV with a header, use --key-column instead')
  }
  return format
}

/** Returns advice if the extension shows a binary file, which cannot be split into lines. */
function packedAdvice(file: string): string | undefined {
  if (/\.(gz|zip|zst|bz2|xz)$/i.test(file)) return 'compressed; unpack it'
  if (/\.(xlsx?|ods|numbers)$/i.test(file)) return 'a workbook; save the sheet as CSV'
  return /\.(avro|parquet)$/i.test(file) ? 'a binary data file; convert it to JSON Lines or CSV' : undefined
}

export function placeText({ line, item }: InputPlace): string {
  return item === 1 ? `${line}` : `${line}:${item}`
}

function place(text: string): InputPlace {
  const [, line, item = '1'] = /^([1-9]\d{0,14})(?::([1-9]\d{0,14}))?$/.exec(text) ?? []
  if (line !== undefined) return { line: Number(line), item: Number(item) }
  throw new InvalidArgumentError('Allowed is a line such as 7, or 7:3 for the third record that begins on it.')
}

function encoding(text: string): string {
  const name = encodingNamed(text)
  if (name !== undefined) return name
  throw new InvalidArgumentError('Allowed are names such as utf-8, utf-16le, windows-1252 and shift_jis.')
}

function delimiter(text: string): string {
  const character = text === 'tab' || text === '\\t' ? '\t' : text
  if (/^[\0-\x7f]$/.test(character) && !/[\w"\r\n]/.test(character)) return character
  throw new InvalidArgumentError("Allowed is one ASCII character such as ';', or tab.")
}

function mark(text: string): '.' | ',' {
  if (text === 'point' || text === '.') return '.'
  if (text === 'comma' || text === ',') return ','
  throw new InvalidArgumentError('Allowed are point and comma.')
}
