/** Remote calls between the main thread and the worker thread, in both directions. */

import { HttpError } from '../../../../../base/http.js'
import { Failure } from '../../../../../kafka-client/failure.js'

interface Port {
  postMessage(message: unknown): void
  on(event: 'message', listener: (message: Message) => void): unknown
}

// biome-ignore lint/suspicious/noExplicitAny: each side declares the types of its own functions
type Functions = Record<string, (...args: any[]) => unknown>

/** An error as plain data, because `postMessage` drops the class and the custom fields of an Error. */
interface SentError {
  readonly name: string
  readonly message: string
  readonly stack: string | undefined
  readonly status: number
  readonly code: number
}

type Message =
  | { readonly id: number; readonly name: string; readonly args: readonly unknown[] }
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: SentError }

/** One end of the channel. It serves the functions in `own`, and calls the `Remote` functions of the other end. */
export class CallChannel<Remote extends Functions> {
  readonly #port: Port
  readonly #own: Functions
  readonly #waiting = new Map<number, { resolve(result: never): void; reject(error: unknown): void }>()
  #nextId = 0

  constructor(port: Port, own: Functions) {
    this.#port = port
    this.#own = own
    port.on('message', (message: Message) => void this.#receive(message))
  }

  call<Name extends keyof Remote & string>(
    name: Name,
    ...args: Parameters<Remote[Name]>
  ): Promise<Awaited<ReturnType<Remote[Name]>>> {
    return new Promise((resolve, reject) => {
      const id = this.#nextId++
      this.#port.postMessage({ id, name, args })
      this.#waiting.set(id, { resolve, reject })
    })
  }

  /** Rejects the calls in progress, because the other end is gone. */
  fail(error: unknown): void {
    for (const { reject } of this.#waiting.values()) reject(error)
    this.#waiting.clear()
  }

  async #receive(message: Message): Promise<void> {
    const { id } = message
    if ('name' in message) {
      try {
        this.#port.postMessage({ id, result: await this.#own[message.name]!(...message.args) })
      } catch (error) {
        this.#port.postMessage({ id, error: serializeError(error) })
      }
      return
    }
    const waiting = this.#waiting.get(id)
    this.#waiting.delete(id)
    if ('error' in message) waiting?.reject(restoreError(message.error))
    else waiting?.resolve(message.result as never)
  }
}

function serializeError(error: unknown): SentError {
  const { name = 'Error', message = String(error), stack, status, code } = Object(error)
  return { name, message, stack, status, code }
}

function restoreError({ name, message, stack, status, code }: SentError): Error {
  if (name === 'HttpError') return new HttpError(status, message)
  if (name === 'Failure') return new Failure(message, status, code)
  return Object.assign(new Error(message), { name, stack })
}
