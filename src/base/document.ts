import type { Path } from './place.js'

/** The content of a JSON or YAML file. */
export interface ParsedDocument {
  readonly value: unknown
  /** Returns the offset in the text of the value at `path`, or of its closest parent if the value is missing. */
  readonly offsetOf: (path: Path) => number
}

/** The deepest allowed nesting of lists and objects. */
export const DEPTH_MAX = 100

/** A syntax error. The message quotes nothing from the file, which may contain passwords. */
export class DocumentError extends Error {
  readonly offset: number

  constructor(offset: number, message: string) {
    super(message)
    this.offset = offset
  }
}

/** 'file:line:column' for an offset in the text of a file. */
export function positionIn(file: string, text: string, offset: number): string {
  return `${file}:${lineAndColumn(text, offset).join(':')}`
}

/** Converts an offset in a text to a line and a column, both counted from 1. */
export function lineAndColumn(text: string, offset: number): [line: number, column: number] {
  const before = text.slice(0, offset)
  let line = 1
  for (let at = before.indexOf('\n'); at >= 0; at = before.indexOf('\n', at + 1)) line++
  return [line, before.length - before.lastIndexOf('\n')]
}
