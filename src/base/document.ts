import type { Path } from './place.js'

/** The content of a JSON or YAML file. */
export interface ParsedDocument {
  readonly value: unknown
  /** Where a part of the value is in the text; if it is missing, where its closest parent is. */
  readonly offsetOf: (path: Path) => number
}

/** Levels of lists and objects. */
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
  const lines = text.slice(0, offset).split('\n')
  return `${file}:${lines.length}:${lines.at(-1)!.length + 1}`
}
