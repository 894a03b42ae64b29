import { OperationError, RefusedError, StartError, TimeoutError } from '../../../base/errors.js'
import { HttpError } from '../../../base/http.js'
import { Place } from '../../../base/place.js'
import { parseRecordsBody } from '../../../services/http/body.js'
import { type HttpRequest, type HttpResponse, json, type Route } from '../../../services/http/route.js'
import { isContent, withContents } from '../data/json-records.js'

/** The JSON body of a request. It is untyped here, because the controls validate their own arguments. */
// biome-ignore lint/suspicious/noExplicitAny: unchecked JSON
export type Body = Readonly<Record<string, any>>

export const BODY = new Place([])

/**
 * The HTTP status for each class of error. None is 408, 503 or 504, because some HTTP clients repeat a request after
 * those, which could write records twice.
 */
const STATUSES = [
  [TypeError, 400],
  [RangeError, 400],
  [RefusedError, 409],
  [OperationError, 409],
  [StartError, 409],
  [TimeoutError, 424],
] as const

/**
 * Creates the route `POST /test/NAME`. `fields` lists the allowed body properties; with null, `handle` checks them.
 *
 * Requests from web pages are recognized by their Origin header, and refused. That is why even read-only routes use
 * POST: a browser sends Origin with every POST, but omits it from a GET that DNS rebinding makes look same-origin.
 */
export function controlRoute(
  name: string,
  fields: readonly string[] | null,
  handle: (body: Body, request: HttpRequest) => HttpResponse | undefined | Promise<HttpResponse | undefined>,
): Route {
  return {
    method: 'POST',
    path: `/test/${name}`,
    handle: async request => {
      if (request.header('origin') !== undefined || request.header('sec-fetch-site') !== undefined) {
        throw new HttpError(403, 'web pages cannot call the test controls')
      }
      if (request.query.toString() !== '') throw new HttpError(400, 'send the arguments as a JSON object in the body')
      const body = (await (fields?.includes('valueSchema') ? bodyWithContents(request) : request.json())) ?? {}
      if (typeof body !== 'object' || Array.isArray(body)) throw new HttpError(400, 'the body must be a JSON object')
      try {
        if (fields !== null) BODY.fields(body, fields)
        return (await handle(body, request)) ?? json({})
      } catch (error) {
        const status = STATUSES.find(([type]) => error instanceof type)?.[1]
        throw status === undefined ? error : new HttpError(status, (error as Error).message)
      }
    },
  }
}

async function bodyWithContents(request: HttpRequest): Promise<unknown> {
  return withContents(parseRecordsBody(await request.bytes(), isContent))
}

/** Objects that HTTP clients refer to by number. A number is never used again. */
export class Handles<T> {
  readonly byId = new Map<number, T>()
  readonly #noun: string
  #lastId = 0

  constructor(noun: string) {
    this.#noun = noun
  }

  add(item: T): number {
    this.byId.set(++this.#lastId, item)
    return this.#lastId
  }

  /** Returns the object with this id. Throws if the id is invalid or unknown. */
  get(id: unknown): T {
    const item = this.byId.get(BODY.at('id').integer(id ?? null, 1)!)
    if (item === undefined) throw new HttpError(404, `there is no ${this.#noun} with the id ${id}`)
    return item
  }
}
