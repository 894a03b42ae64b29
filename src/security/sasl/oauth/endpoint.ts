import { decodeText } from '../../../config/text-file.js'
import type { Millis, TlsSettings } from '../../../runtime/ports.js'
import { clientTlsSettings } from '../../tls/client-settings.js'
import { quoted } from '../login-steps.js'
import type { SaslPorts, WebRequest } from '../ports.js'
import { pathOfUrl, type SaslSettings } from '../settings.js'
import { readSmallFile } from '../small-file.js'
import { parseObject } from './claims.js'

const RESPONSE_BYTES_MAX = 1024 * 1024
/** For connecting and for reading, unless the options set limits. */
const TIMEOUT_MS: Millis = 10_000

const OPTIONS = {
  keys: {
    url: 'sasl.oauthbearer.jwks.endpoint.url',
    backoff: 'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms',
    backoffMax: 'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms',
  },
  tokens: {
    url: 'sasl.oauthbearer.token.endpoint.url',
    backoff: 'sasl.login.retry.backoff.ms',
    backoffMax: 'sasl.login.retry.backoff.max.ms',
  },
} as const

export type Form = Pick<WebRequest, 'headers' | 'body'>
type Attempt = { readonly text: string } | { readonly problem: string; readonly isRetriable: boolean }

/** The URL at which an OAuth provider offers keys or tokens. It may name a file. */
export class Endpoint {
  /** The option with the URL. */
  readonly option: string
  /** Null unless the URL names a file. */
  readonly path: string | null
  readonly #request: Omit<WebRequest, keyof Form>
  readonly #ports: SaslPorts
  readonly #backoffMs: Millis
  readonly #backoffMsMax: Millis

  /** `signal` ends all requests. Throws SaslConfigError. */
  constructor(kind: keyof typeof OPTIONS, settings: SaslSettings, ports: SaslPorts, signal: AbortSignal) {
    const names = OPTIONS[kind]
    const text = settings.location(names.url, 'urls')
    if (!/^(https?|file):/i.test(text) || !URL.canParse(text)) {
      throw settings.error(names.url, 'expected a URL that begins with https:, http: or file:')
    }
    const url = new URL(text)
    this.option = settings.nameOf(names.url)
    this.path = url.protocol === 'file:' ? pathOfUrl(this.option, url) : null
    this.#ports = ports
    this.#backoffMs = Math.max(1, settings.get(names.backoff))
    this.#backoffMsMax = settings.get(names.backoffMax)
    this.#request = {
      url,
      tls: url.protocol === 'https:' ? tlsOf(settings, ports) : null,
      connectTimeoutMs: settings.get('sasl.login.connect.timeout.ms') || TIMEOUT_MS,
      readTimeoutMs: settings.get('sasl.login.read.timeout.ms') || TIMEOUT_MS,
      bytesMax: RESPONSE_BYTES_MAX,
      signal,
    }
  }

  /** Reads the file or the response. Retries with doubling pauses until the largest backoff has passed. */
  async read(form: () => Form | Promise<Form> = () => ({ headers: {}, body: null })): Promise<string> {
    const { clock, disk, web } = this.#ports
    if (this.path !== null) return readSmallFile(disk, this.option, this.path)
    const { url, signal } = this.#request
    const deadline = clock.now() + this.#backoffMsMax
    for (let pauseMs = this.#backoffMs; ; pauseMs *= 2) {
      const attempt = await this.#attempt(await form())
      if ('text' in attempt) return attempt.text
      const leftMs = deadline - clock.now()
      if (!attempt.isRetriable || leftMs <= 0 || signal.aborted) {
        // The other parts of the URL may contain secrets.
        throw new Error(`${this.option}: the request to ${url.origin}${url.pathname} failed: ${attempt.problem}`)
      }
      await web.pause(Math.min(pauseMs, leftMs), signal)
    }
  }

  async #attempt({ headers, body }: Form): Promise<Attempt> {
    try {
      const request = { ...this.#request, headers: { accept: 'application/json', ...headers }, body }
      const { status, body: bytes } = await this.#ports.web.request(request)
      const text = decodeText(bytes)
      if (status === 200 || status === 201) return { text }
      const code = parseObject(text)?.error
      const problem = `HTTP status ${status}${typeof code === 'string' ? `, error ${quoted(code)}` : ''}`
      return { problem, isRetriable: status >= 500 || status === 408 || status === 429 }
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException
      return { problem: message || String(code), isRetriable: true }
    }
  }
}

/** As in Kafka, the `ssl.*` options for the provider are options of the login module. */
function tlsOf(settings: SaslSettings, { disk }: SaslPorts): TlsSettings | null {
  if (settings.jaasWithPrefix('ssl.').size === 0) return null
  try {
    return clientTlsSettings(settings.jaas, path => disk.readFile(path))
  } catch (error) {
    throw settings.jaasError((error as Error).message)
  }
}
