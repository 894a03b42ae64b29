import { jsonOf } from '../../support/web-call.js'

/** Calls a registry without the console: GET, or POST if there is a body. */
export function registryClient(registryUrl: string) {
  return async (path: string, body?: object): Promise<ReturnType<JSON['parse']>> => {
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(registryUrl + path, {
      method: body ? 'POST' : 'GET',
      headers,
      body: JSON.stringify(body),
    })
    return jsonOf(response, 200, path)
  }
}
