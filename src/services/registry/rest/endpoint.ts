import type { Method } from '../../../base/http.js'
import type { Call } from '../operations/call.js'
import type { Input } from './input.js'

/** The body of a response. A string is sent as it is, any other value as JSON. */
type Body = string | number | object

export type Endpoint = (call: Call, input: Input) => Body | Promise<Body>

/** Handlers by method and path. They leave authorization to the operations that they call. */
export type Endpoints = Readonly<Record<`${Method} /${string}`, Endpoint>>
