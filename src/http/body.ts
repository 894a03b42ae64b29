import type { Readable } from 'node:stream'
import { decodeText } from '../config/text-file.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import { HttpError } from './route.js'

/** The body of one request. It is read only if the route asks for it. */
export class RequestBody {
  readonly #stream: Readable
  /** Shared by all requests in progress. */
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
    const text = decodeText(await this.bytes())
    try {
      return text.trim() === '' ? undefined : JSON.parse(text)
    } catch (error) {
      // V8 quotes the text, which may contain a password.
      const position = / at position \d+/.exec((error as Error).message)?.[0] ?? ''
      throw new HttpError(400, `the body is not valid JSON${position}`)
    }
  }

  /** Gives the memory back. The rest of the body is discarded. */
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
