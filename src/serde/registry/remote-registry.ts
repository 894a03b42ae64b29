import { authorizationHeader, type Credentials, HttpError } from '../../base/http.js'
import { createNodeWeb } from '../../runtime/node/web.js'
import type { TlsSettings } from '../../runtime/ports.js'
import type { RegistryAccess } from './registry-calls.js'

const CONNECT_TIMEOUT_MS = 3000
const TIMEOUT_MS = 30_000
const BYTES_MAX = 64 * 1024 * 1024
const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json'

export interface RemoteRegistry {
  /** The base URLs of the registry's nodes, without a trailing slash. */
  readonly urls: readonly string[]
  readonly credentials: Credentials | null
  /** The TLS settings, or null to trust the public certificate authorities. */
  readonly tls: TlsSettings | null
}

/** Creates an HTTP client for a registry. After a failure it switches to the next URL, and retries only reads. */
export function remoteRegistry(
  { urls, credentials, tls }: RemoteRegistry,
  signal: AbortSignal,
  timeoutMs = TIMEOUT_MS,
): RegistryAccess {
  const web = createNodeWeb()
  const headers = {
    'content-type': CONTENT_TYPE,
    ...(credentials && { authorization: authorizationHeader(credentials) }),
  }
  const limits = {
    connectTimeoutMs: Math.min(CONNECT_TIMEOUT_MS, timeoutMs),
    readTimeoutMs: timeoutMs,
    bytesMax: BYTES_MAX,
  }
  let current = 0
  const request: RegistryAccess['request'] = async (method, path, value) => {
    // Reject the segments '.' and '..', which URL normalization would resolve to a different resource.
    if (/^[^?]*\/(\.|%2e){1,2}([/?]|$)/i.test(path)) throw new HttpError(400, 'A URL cannot have the name "." or "..".')
    const body = value === undefined ? null : JSON.stringify(value)
    for (let attempts = method === 'GET' ? urls.length : 1; ;) {
      const index = current
      try {
        const url = new URL(urls[index] + path)
        const response = await web.request({ ...limits, url, method, headers, body, tls, signal })
        // Do not forward 401, because the console UI treats it as the expiry of its own session.
        if (response.status === 401) throw new Error('it refuses the credentials; set basic.auth.user.info')
        return { status: response.status, body: JSON.parse(response.body.toString() || 'null') }
      } catch (error) {
        current = (index + 1) % urls.length
        const { code, message } = error as Error & { readonly code?: string }
        const reason = error instanceof SyntaxError ? 'its response is not JSON' : message || code
        if (--attempts === 0) throw new HttpError(502, `Cannot use the schema registry at ${urls[index]}: ${reason}.`)
      }
    }
  }
  return { request }
}
