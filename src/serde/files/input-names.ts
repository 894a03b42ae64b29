/** The names of input formats and encodings. This module has no imports, because every command loads it. */

export const INPUT_FORMATS = ['lines', 'jsonl', 'json', 'records', 'csv'] as const
export type InputFormat = (typeof INPUT_FORMATS)[number]

const EXTENSIONS: readonly (readonly [RegExp, InputFormat])[] = [
  [/\.(jsonl|ndjson)$/i, 'jsonl'],
  [/\.json$/i, 'json'],
  [/\.[ct]sv$/i, 'csv'],
]

export function formatOfFile(name: string): InputFormat | undefined {
  return EXTENSIONS.find(([extension]) => extension.test(name))?.[1]
}

/** Returns an encoding's canonical name, or undefined if this runtime does not support the encoding. */
export function encodingNamed(label: string): string | undefined {
  try {
    return new TextDecoder(label).encoding
  } catch {
    return undefined
  }
}
