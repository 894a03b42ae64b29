/** Formats and prints the text of a schema. */
import { FormatError } from '../../../serde/formats/format.js'
import { type Json, parseJson, printJson } from '../../../serde/formats/json-text.js'
import type { Terminal } from '../terminal.js'

/** A nested list or object is printed on one line if it fits into this many characters. */
const WIDTH = 90

/** Splits a schema into lines. Avro and JSON schemas are indented first, because registries store them on one line. */
export function linesOf(type: string, text: string): string[] {
  try {
    if (type !== 'PROTOBUF') return indented(parseJson(text), '').split('\n')
  } catch (error) {
    if (!(error instanceof FormatError)) throw error
  }
  return text.trimEnd().split(/\r?\n/)
}

function indented(value: Json, indent: string): string {
  const isObject = value instanceof Map
  if (!isObject && !Array.isArray(value)) return printJson(value)
  const inner = `${indent}  `
  const items = isObject ? [...value.values()] : value
  const names = isObject ? [...value.keys()].map(name => `${printJson(name)}: `) : []
  const parts = items.map((item, at) => (names[at] ?? '') + indented(item, inner))
  const [open, close] = isObject ? '{}' : '[]'
  const line = open + parts.join(', ') + close
  const isNested = isObject ? line.includes('\n') : items.some(item => item instanceof Map)
  if (parts.length === 0 || (indent !== '' && !isNested && line.length <= WIDTH)) return line
  return `${open}\n${inner}${parts.join(`,\n${inner}`)}\n${indent}${close}`
}

/** Prints lines: escaped on a terminal, and unchanged to a file or pipe, so that the schema stays valid. */
export function printLines(terminal: Terminal, lines: readonly string[]): Promise<void> {
  if (terminal.stdio.stdout.isTTY) return terminal.print(lines.map(line => line.replaceAll('\t', '  ')))
  return terminal.write(lines.map(line => `${line}\n`).join(''))
}
