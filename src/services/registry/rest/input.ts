import type { Method } from '../../../base/http.js'
import type { RegistryState } from '../../../serde/registry/state/registry-state.js'
import { LATEST } from '../../../serde/registry/state/subject.js'
import {
  ANY_CONTEXT,
  DEFAULT_CONTEXT,
  GLOBAL_SCOPE,
  isTooLong,
  qualify,
  splitSubject,
} from '../../../serde/registry/state/subject-name.js'
import type { HttpRequest } from '../../http/route.js'
import type { RegistryCall } from '../operations/call.js'
import { errors } from '../operations/errors.js'
import type { DeletedFilter } from '../operations/listing.js'
import type { Registration } from '../operations/registration.js'
import { readRegistration } from './bodies.js'
import { BodyField, parseInt32 } from './fields.js'
import { checkContentType } from './media-types.js'

/** The request body limit. It exceeds the topic's batch limit, because schemas are stored without white space. */
const BODY_BYTES_MAX = 4 * 1024 * 1024
const RESERVED_NAMES = ['__GLOBAL', '__EMPTY']

/** A request's parameters and body. Under /contexts/NAME/, subjects are qualified with that context. */
export class Input {
  readonly #request: HttpRequest
  readonly #state: RegistryState
  /** The context that the path names, if any. */
  readonly #context: string | undefined

  constructor(request: HttpRequest, state: RegistryState) {
    this.#request = request
    this.#state = state
    const name = request.params.context?.replace(/^:|:$/g, '')
    if (name?.includes(':')) throw errors.badRequest('Context name cannot contain a colon')
    this.#context = name === undefined || name.startsWith('.') ? name : `.${name}`
    if (this.text('format').trim().toLowerCase() === 'logical') throw errors.unsupported('format=logical')
  }

  /** Returns the scope of a setting: a subject, a context, or null for the registry. Aliases are not resolved. */
  scope(): string | null {
    return qualify(this.param('subject'), this.#context) || null
  }

  /** Like `scope`, but throws for an invalid name. Requests that store the scope use this. */
  validScope(): string | null {
    const scope = this.scope()
    if (scope === null || scope === GLOBAL_SCOPE) return scope
    // Refuse new subjects in the global context. Ottla 0.10.0 allowed them, so existing ones must stay usable.
    const isImpossible = scope.startsWith(GLOBAL_SCOPE) && !this.#state.hasSubject(scope, true)
    if (isImpossible || !isValid(scope)) throw errors.invalidSubject(scope)
    return scope
  }

  subject(): string {
    return this.#state.resolveAlias(this.scope() ?? '')
  }

  validSubject(): string {
    const subject = this.subject()
    if (!isValid(subject) || splitSubject(subject).name === '' || subject.startsWith(GLOBAL_SCOPE))
      throw errors.invalidSubject(subject)
    return subject
  }

  /** Returns the query parameter `subject`. In a lookup by schema id, it tells which context to search. */
  subjectHint(): string {
    return this.#state.resolveAlias(qualify(this.text('subject'), this.#context))
  }

  /** Returns the qualified `subjectPrefix`. `defaultContext` applies if the request has no prefix or context. */
  subjectPrefix(defaultContext = DEFAULT_CONTEXT): string {
    const prefix = this.#request.query.get('subjectPrefix')
    return prefix === null ? qualify('', this.#context ?? defaultContext) : qualify(prefix, this.#context)
  }

  version(): number {
    const text = this.param('version')
    const version = text.trim().toLowerCase() === 'latest' ? LATEST : parseInt32(text.trim())
    if (version === undefined || (version < 1 && version !== LATEST)) throw errors.invalidVersion(text)
    return version
  }

  id(): number {
    return integerOf(this.param('id'))
  }

  param(name: string): string {
    return this.#request.params[name] ?? ''
  }

  text(name: string): string {
    return this.#request.query.get(name) ?? ''
  }

  texts(name: string): string[] {
    return this.#request.query.getAll(name)
  }

  flag(name: string): boolean {
    return this.text(name).toLowerCase() === 'true'
  }

  /** Returns an integer parameter of the query, or 0 if it is absent. */
  integer(name: string): number {
    return integerOf(this.text(name) || '0')
  }

  selection(): DeletedFilter {
    if (this.flag('deletedOnly')) return 'deleted'
    return this.flag('deleted') ? 'all' : 'live'
  }

  async body(): Promise<BodyField> {
    checkContentType(this.#request.header('content-type'))
    const { length } = await this.#request.bytes()
    if (length > BODY_BYTES_MAX) throw errors.tooLarge(`the body has more than ${BODY_BYTES_MAX} bytes`)
    const value = await this.#request.json()
    if (value === undefined || value === null) throw errors.unprocessable('The request needs a JSON object as its body')
    return new BodyField(value)
  }

  async registration(subject = this.subject()): Promise<Registration> {
    return readRegistration(await this.body(), subject, this.flag('normalize'))
  }
}

function isValid(scope: string): boolean {
  const { context, name } = splitSubject(scope)
  return context !== ANY_CONTEXT && !RESERVED_NAMES.includes(name) && !/\p{Cc}/u.test(scope) && !isTooLong(scope)
}

/** Parses a number in a URL. A malformed one gives status 404, as in Confluent's registry. */
function integerOf(text: string): number {
  const number = parseInt32(text)
  if (number === undefined) throw errors.notFound()
  return number
}

/** The body of a response. A string is sent as it is, any other value as JSON. */
type Body = string | number | object

export type RestHandler = (call: RegistryCall, input: Input) => Body | Promise<Body>

/** Handlers by method and path. They leave authorization to the operations that they call. */
export type Endpoints = Readonly<Record<`${Method} /${string}`, RestHandler>>
