import type { Readable } from 'node:stream'
import { DocumentError } from '../../base/document.js'
import { HttpError } from '../../base/http.js'
import { type IsVerbatim, parseJsonDocument } from '../../base/json-document.js'
import { countOutsideStrings } from '../../base/json-scanner.js'
import { decodeText } from '../../config/text-file.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'

/** The limit on JSON values per body, which bounds parsing time. The console sends at most 600,000. */
const VALUES_MAX = 1_000_000
/** Higher limits for a body with records. Lists and objects have their own limit, as they take 10x the memory. */
const RECORDS_BODY_VALUES_MAX = 10_000_000
const RECORDS_BODY_CONTAINERS_MAX = 2_000_000

/** The body of one request. It is read only if the route asks for it. */
export class RequestBody {
  readonly #stream: Readable
  /** The memory for bodies, which all requests in progress share. */
  readonly #budget: MemoryBudget
  #taken = 0
  #bytes: Promise<Buffer> | null = null

  constructor(stream: Readable, budget: MemoryBudget) {
    this.#stream = stream
    this.#budget = budget
  }

  bytes(): Promise<Buffer> {
    this.#bytes ??= this.#read()
    return this.#bytes
  }

  async json(): Promise<unknown> {
    const text = bodyText(await this.bytes())
    if (text.length > VALUES_MAX && countOutsideStrings(text, precedesValue, VALUES_MAX) > VALUES_MAX)
      throw tooMany(VALUES_MAX, 'values')
    try {
      return text.trim() === '' ? undefined : JSON.parse(text)
    } catch (error) {
      // Only the position is reported, because V8's message quotes the text, which may contain a password.
      const position = / at position \d+/.exec((error as Error).message)?.[0] ?? ''
      throw new HttpError(400, `the body is not valid JSON${position}`)
    }
  }

  /** Returns the body's memory to the budget, and discards any unread data. */
  release(): void {
    this.#stream.removeAllListeners('data')
    this.#budget.give(this.#taken)
    this.#taken = 0
  }

  #read(): Promise<Buffer> {
    const { bytesMax } = this.#budget
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = []
      const fail = (status: number, message: string): void => {
        chunks.length = 0
        this.#stream.removeAllListeners('data')
        reject(new HttpError(status, message))
      }
      const onClose = (): void => fail(400, 'the connection was closed before the end of the body')
      if (this.#stream.destroyed) return onClose()
      this.#stream.on('data', (chunk: Buffer) => {
        if (this.#taken + chunk.length > bytesMax) return fail(413, `the body is larger than ${bytesMax} bytes`)
        if (!this.#budget.tryTake(chunk.length)) return fail(503, 'other large requests are in progress: try again')
        this.#taken += chunk.length
        chunks.push(chunk)
      })
      this.#stream.once('end', () => resolve(Buffer.concat(chunks.splice(0))))
      this.#stream.once('close', onClose)
    })
  }
}

/** Parses a body with records. A value selected by `isVerbatim` is kept as text, and counts as a single value. */
export function parseRecordsBody(bytes: Buffer, isVerbatim: IsVerbatim): unknown {
  let values = 0
  let containers = 0
  const count = (isContainer: boolean): void => {
    if (++values > RECORDS_BODY_VALUES_MAX) throw tooMany(RECORDS_BODY_VALUES_MAX, 'values')
    if (isContainer && ++containers > RECORDS_BODY_CONTAINERS_MAX) {
      throw tooMany(RECORDS_BODY_CONTAINERS_MAX, 'lists and objects')
    }
  }
  try {
    return parseJsonDocument(bodyText(bytes), isVerbatim, count).value
  } catch (error) {
    throw error instanceof DocumentError ? new HttpError(400, `position ${error.offset}: ${error.message}`) : error
  }
}

function bodyText(bytes: Buffer): string {
  return decodeText(bytes, problem => new HttpError(400, `the body: ${problem}`), 'send it as UTF-8')
}

/** Whether the character can precede an item of a list or object. Counting these estimates the number of values. */
function precedesValue(character: string): boolean {
  return character === ',' || character === '[' || character === '{'
}

function tooMany(limit: number, what: string): HttpError {
  return new HttpError(413, `the body has more than ${limit} ${what}: send several smaller requests`)
}
