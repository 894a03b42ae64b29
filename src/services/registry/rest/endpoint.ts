import type { Method } from '../../../base/http.js'
import type { Call } from '../operations/call.js'
import type { Input } from './input.js'

/** A string is sent as it is, any other value as JSON. */
type Body = string | number | object

export type Endpoint = (call: Call, input: Input) => Body | Promise<Body>

/** By method and path. The operations check the permissions. */
export type Endpoints = Readonly<Record<`${Method} /${string}`, Endpoint>>
