import findMyWay from 'find-my-way'
import { HttpError, type Method } from '../../base/http.js'
import { closestName } from '../../config/closest-name.js'
import type { HttpRequest, Route } from './route.js'

const METHODS: readonly Method[] = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE']
/** Errors quote this much of a path. */
const QUOTED_LENGTH_MAX = 100
/** A path parameter may be as long as the longest group id. */
const PARAMETER_LENGTH_MAX = 32_767

export interface FoundRoute {
  readonly route: Route
  readonly params: HttpRequest['params']
}

/** Finds the route of a request, or explains why there is none. */
export class Router {
  readonly #tree = findMyWay({ ignoreTrailingSlash: true, maxParamLength: PARAMETER_LENGTH_MAX })
  readonly #paths: readonly string[]

  constructor(routes: readonly Route[]) {
    for (const route of routes) this.#tree.on(route.method, route.path, () => {}, route)
    this.#paths = routes.map(({ path }) => path)
  }

  /** Returns the matching route. Throws HttpError with status 400, 404 or 405 if there is none. */
  find(method: string, path: string): FoundRoute {
    const found = this.#tree.find((method === 'HEAD' ? 'GET' : method) as Method, path)
    if (found !== null) return { route: found.store, params: found.params }
    const quoted = path.slice(0, QUOTED_LENGTH_MAX)
    try {
      decodeURIComponent(path)
    } catch {
      throw new HttpError(400, `the path ${quoted} is not encoded correctly: write % as %25`)
    }
    const allow = METHODS.filter(other => this.#tree.find(other, path) !== null).join(', ')
    if (allow !== '') throw new HttpError(405, `${quoted} does not accept ${method}: use ${allow}`, { allow })
    const closest = closestName(quoted, this.#paths)
    throw new HttpError(404, `unknown path ${quoted}${closest === null ? '' : `; did you mean ${closest}?`}`)
  }
}
