import { HttpError } from '../../../base/http.js'
import { BODY } from './control-route.js'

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
