import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { toJwk } from '../support/fixtures/jwk.js'
import { saslOptions } from './jaas.js'

/** `forged`: signed with another key. `malformed`: not a JWT. */
export type TokenKind = 'valid' | 'expired' | 'forged' | 'malformed'

const ISSUER = 'compat'
const AUDIENCE = 'kafka'
const HOUR_SECONDS = 3600

/** An OAuth server on this machine. It publishes its key and gives a token to everybody. */
export class IdentityProvider {
  readonly #keys = generateKeyPairSync('rsa', { modulusLength: 2048 })
  readonly #otherKeys = generateKeyPairSync('rsa', { modulusLength: 2048 })
  readonly #server = createServer((request, response) => {
    const [, kind, user = ''] = request.url!.split('/')
    const key = { ...toJwk(this.#keys.publicKey), kid: 'one', alg: 'RS256', use: 'sig' }
    const body = kind === 'keys' ? { keys: [key] } : { access_token: this.token(user, kind as TokenKind) }
    response.setHeader('content-type', 'application/json').end(JSON.stringify(body))
  })

  static async start(): Promise<IdentityProvider> {
    const provider = new IdentityProvider()
    await once(provider.#server.listen(0, '127.0.0.1'), 'listening')
    return provider
  }

  get keysUrl(): string {
    return `${this.#url}/keys`
  }

  tokenUrl(user: string, kind: TokenKind): string {
    return `${this.#url}/${kind}/${user}`
  }

  token(user: string, kind: TokenKind): string {
    if (kind === 'malformed') return 'malformed'
    const iat = Math.floor(Date.now() / 1000) - (kind === 'expired' ? 2 * HOUR_SECONDS : 0)
    const claims = { sub: user, iss: ISSUER, aud: AUDIENCE, iat, exp: iat + HOUR_SECONDS }
    const text = [{ alg: 'RS256', kid: 'one' }, claims]
      .map(part => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
    const { privateKey } = kind === 'forged' ? this.#otherKeys : this.#keys
    return `${text}.${sign('sha256', Buffer.from(text), privateKey).toString('base64url')}`
  }

  /** Returns the options of a listener that accepts the tokens of this server. */
  brokerOptions(listener: string): string[] {
    const validator = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler'
    return [
      ...saslOptions(listener, { OAUTHBEARER: {} }),
      `listener.name.${listener.toLowerCase()}.oauthbearer.sasl.server.callback.handler.class=${validator}`,
      `sasl.oauthbearer.jwks.endpoint.url=${this.keysUrl}`,
      `sasl.oauthbearer.expected.audience=${AUDIENCE}`,
      `sasl.oauthbearer.expected.issuer=${ISSUER}`,
    ]
  }

  stop(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  get #url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }
}

/** Returns the flag without which Kafka's code refuses to use these URLs. */
export function allowUrls(urls: readonly string[]): string {
  return `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${urls.join()}`
}
