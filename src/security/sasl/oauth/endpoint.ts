import { BackOff, doubling } from '../../../base/back-off.js'
import type { Millis, TlsSettings, WebRequest } from '../../../runtime/ports.js'
import { clientTlsSettings } from '../../tls/client-settings.js'
import { quoted } from '../login-steps.js'
import type { SaslPorts } from '../mechanism.js'
import type { SaslSettings } from '../settings.js'
import { fileExists, pathOfUrl, readSmallFile } from '../small-file.js'
import { parseObject } from './claims.js'

const RESPONSE_BYTES_MAX = 1024 * 1024
/** The timeout for connecting and for reading, unless the options set one. */
const TIMEOUT_MS: Millis = 10_000
/** A provider's error description is cut to this length, which is enough for the messages of Microsoft Entra. */
const DESCRIPTION_LENGTH_MAX = 300

const HOST_CHECK = 'ssl.endpoint.identification.algorithm'
const TRUST_STORE = 'javax.net.ssl.trustStore'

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

export interface ProviderRequest extends Pick<WebRequest, 'headers' | 'body'> {
  /** The credentials in the request. They are removed from error messages, because a provider may repeat them. */
  readonly secrets: readonly string[]
}

type Attempt = { readonly text: string } | { readonly problem: string; readonly isRetriable: boolean }

/** The URL at which an OAuth provider offers keys or tokens. It may name a file. */
export class ProviderEndpoint {
  /** The name of the option that sets the URL. */
  readonly option: string
  /** The path of a `file:` URL, or null for other URLs. */
  readonly path: string | null
  readonly #request: Omit<WebRequest, keyof ProviderRequest>
  readonly #ports: SaslPorts
  readonly #backoffMs: Millis
  readonly #backoffMsMax: Millis

  /** Reads the URL and timeouts from the settings, or throws SaslConfigError. `signal` aborts all requests. */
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
      tls: url.protocol === 'https:' ? loadTlsSettings(settings, ports) : null,
      connectTimeoutMs: settings.get('sasl.login.connect.timeout.ms') || TIMEOUT_MS,
      readTimeoutMs: settings.get('sasl.login.read.timeout.ms') || TIMEOUT_MS,
      bytesMax: RESPONSE_BYTES_MAX,
      signal,
    }
  }

  /** Reads the file or requests the URL. A request is retried with doubling pauses for up to `#backoffMsMax`. */
  async read(
    form: () => ProviderRequest | Promise<ProviderRequest> = () => ({ headers: {}, body: null, secrets: [] }),
  ): Promise<string> {
    const { clock, disk, web } = this.#ports
    if (this.path !== null) return readSmallFile(disk, this.option, this.path)
    const { url, signal } = this.#request
    const deadline = clock.now() + this.#backoffMsMax
    const backOff = new BackOff(doubling(this.#backoffMs))
    for (;;) {
      const attempt = await this.#attempt(await form())
      if ('text' in attempt) return attempt.text
      const leftMs = deadline - clock.now()
      if (!attempt.isRetriable || leftMs <= 0 || signal.aborted) {
        // Show only the origin and path, because the rest of the URL may contain secrets.
        throw new Error(`${this.option}: the request to ${url.origin}${url.pathname} failed: ${attempt.problem}`)
      }
      await web.pause(Math.min(backOff.next(), leftMs), signal)
    }
  }

  async #attempt({ headers, body, secrets }: ProviderRequest): Promise<Attempt> {
    try {
      const request = { ...this.#request, headers: { accept: 'application/json', ...headers }, body }
      const { status, body: bytes } = await this.#ports.web.request(request)
      // Tokens and keys are ASCII, and an error page in another encoding must not hide the status.
      const text = new TextDecoder().decode(bytes)
      if (status === 200 || status === 201) return { text }
      const hint = status >= 300 && status < 400 ? '. Ottla follows no redirects, so set the final URL' : ''
      const problem = `HTTP status ${status}${providerError(text, secrets)}${hint}`
      return { problem, isRetriable: status >= 500 || status === 408 || status === 429 }
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException
      return { problem: message || String(code), isRetriable: true }
    }
  }
}

/**
 * Extracts the error code and description from an OAuth provider's response, as text to append to an error message.
 * Reads `error` and `error_description` (RFC 6749), or Okta's `errorCode` and `errorSummary`. Returns '' if absent.
 */
export function providerError(text: string, secrets: readonly string[]): string {
  const response = parseObject(text)
  const part = (start: string, value: unknown, lengthMax?: number): string => {
    if (typeof value !== 'string') return ''
    // Drop the trace id and time that Microsoft Entra appends. They would make a repeated error look new in the log.
    let safe = value.split('Trace ID:', 1)[0]!.trim()
    for (const secret of secrets) if (secret !== '') safe = safe.replaceAll(secret, '[hidden]')
    return start + quoted(safe, lengthMax)
  }
  const description = response?.error_description ?? response?.errorSummary
  return part(', error ', response?.error ?? response?.errorCode) + part(': ', description, DESCRIPTION_LENGTH_MAX)
}

/**
 * Builds the TLS settings for requests to the provider. As in Kafka, they come from the `ssl.*` options of the login
 * module. If those name no trust store, the trust store in Java's system properties applies.
 */
function loadTlsSettings(settings: SaslSettings, { disk, logger, systemProperties }: SaslPorts): TlsSettings | null {
  const options = new Map([...settings.jaas].filter(([key]) => key.startsWith('ssl.')))
  // As in Kafka, an empty value disables host name verification, and any other value means the default.
  if (options.get(HOST_CHECK)) options.delete(HOST_CHECK)
  const hasOwnTrust = options.has('ssl.truststore.location') || options.has('ssl.truststore.certificates')
  let path = hasOwnTrust ? undefined : systemProperties.get(TRUST_STORE)
  if (path !== undefined && !fileExists(disk, path)) {
    logger.warn({}, `-D${TRUST_STORE}: ${path} does not exist, so the default authorities apply, as in Java`)
    path = undefined
  }
  if (path !== undefined) {
    const password = systemProperties.get(`${TRUST_STORE}Password`)
    options.set('ssl.truststore.location', path)
    options.set('ssl.truststore.type', systemProperties.get(`${TRUST_STORE}Type`) ?? 'PKCS12')
    if (password !== undefined) options.set('ssl.truststore.password', password)
  }
  if (options.size === 0) return null
  try {
    return clientTlsSettings(options, file => disk.readFile(file))
  } catch (error) {
    const origin = path === undefined ? '' : ` (the trust store comes from -D${TRUST_STORE})`
    throw settings.jaasError((error as Error).message + origin)
  }
}
