import { StringDecoder } from 'node:string_decoder'

/** Longer lines are split, which bounds the buffer. */
const LINE_CHARS_MAX = 64 * 1024

/** Adds a prefix to each line of a stream. */
export class PrefixedLines {
  readonly #prefix: string
  readonly #decoder = new StringDecoder('utf8')
  #rest = ''

  constructor(prefix: string) {
    this.#prefix = prefix
  }

  /** Takes the next piece of the stream. Returns the completed lines with their prefixes. */
  push(piece: Uint8Array): string {
    return this.#take(this.#decoder.write(Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength)))
  }

  /** Returns the last line if it had no line break. */
  end(): string {
    const whole = this.#take(this.#decoder.end())
    const rest = this.#rest === '' ? '' : this.#line(this.#rest)
    this.#rest = ''
    return whole + rest
  }

  #take(text: string): string {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop()!
    while (this.#rest.length > LINE_CHARS_MAX) {
      lines.push(this.#rest.slice(0, LINE_CHARS_MAX))
      this.#rest = this.#rest.slice(LINE_CHARS_MAX)
    }
    return lines.map(line => this.#line(line)).join('')
  }

  #line(line: string): string {
    return `${this.#prefix}${line.endsWith('\r') ? line.slice(0, -1) : line}\n`
  }
}
