import { OAuthClass } from '../classes.js'
import type { SaslPorts } from '../mechanism.js'
import type { SaslSettings } from '../settings.js'
import { hasAssertion, makeAssertion } from './assertion.js'
import { parseObject } from './claims.js'
import { ProviderEndpoint, type ProviderRequest, providerError } from './endpoint.js'
import type { TokenSupply } from './exchange.js'
import { TokenCache } from './token-cache.js'

const RETRIEVER = 'sasl.oauthbearer.jwt.retriever.class'
const { defaultRetriever, fileRetriever, clientCredentialsRetriever, jwtBearerRetriever } = OAuthClass
const { defaultJwtValidator, brokerJwtValidator, clientJwtValidator } = OAuthClass

/**
 * Creates a supply of tokens from a file or from a provider's token endpoint. The provider is first contacted at the
 * first login. Rejects with SaslConfigError.
 */
export async function retrievedTokens(
  settings: SaslSettings,
  ports: SaslPorts,
  signal: AbortSignal,
): Promise<TokenSupply> {
  settings.oneOf('sasl.oauthbearer.jwt.validator.class', [defaultJwtValidator, brokerJwtValidator, clientJwtValidator])
  const endpoint = new ProviderEndpoint('tokens', settings, ports, signal)
  if (endpoint.path !== null) {
    settings.oneOf(RETRIEVER, [defaultRetriever, fileRetriever])
    const current = async (): Promise<string> => (await endpoint.read()).trim()
    await current()
    return { current }
  }
  const retriever = settings.oneOf(RETRIEVER, [defaultRetriever, clientCredentialsRetriever, jwtBearerRetriever])
  let secrets: readonly string[] = []
  const form = async (): Promise<ProviderRequest> => {
    const request = await tokenRequest(settings, ports, retriever === jwtBearerRetriever)
    secrets = request.secrets
    return request
  }
  // Build one request now, so that missing credentials and unreadable keys are reported at start.
  await form()
  return new TokenCache(settings, ports, async () => {
    const text = await endpoint.read(form)
    const response = parseObject(text)
    const token = response?.access_token || response?.id_token
    if (typeof token === 'string') return token.trim()
    throw new Error(`${endpoint.option}: the response contains no access_token${providerError(text, secrets)}`)
  })
}

async function tokenRequest(settings: SaslSettings, ports: SaslPorts, isJwtBearer: boolean): Promise<ProviderRequest> {
  const setting = (name: string, jaasKey: string) => settings.text(name) ?? (settings.jaas.get(jaasKey)?.trim() || null)
  const clientId = setting('sasl.oauthbearer.client.credentials.client.id', 'clientId')
  const headers: Record<string, string> = { 'content-type': 'application/x-www-form-urlencoded' }
  const fields = new URLSearchParams({ grant_type: 'client_credentials' })
  const secrets: string[] = []
  if (isJwtBearer) {
    fields.set('grant_type', 'urn:ietf:params:oauth:grant-type:jwt-bearer')
    fields.set('assertion', await makeAssertion(settings, ports))
  } else if (hasAssertion(settings)) {
    fields.set('client_assertion_type', 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer')
    fields.set('client_assertion', await makeAssertion(settings, ports))
    if (clientId !== null) fields.set('client_id', clientId)
  } else {
    const secret = setting('sasl.oauthbearer.client.credentials.client.secret', 'clientSecret')
    if (clientId === null || secret === null) {
      throw settings.error(
        `sasl.oauthbearer.client.credentials.client.${clientId === null ? 'id' : 'secret'}`,
        'this config is required',
      )
    }
    const isEncoded = settings.text('sasl.oauthbearer.header.urlencode')?.toLowerCase() === 'true'
    const pair = [clientId, secret].map(part => (isEncoded ? encodeURIComponent(part) : part)).join(':')
    const encoded = Buffer.from(pair).toString('base64')
    headers.authorization = `Basic ${encoded}`
    secrets.push(encoded, encodeURIComponent(secret), secret)
  }
  const scope = setting('sasl.oauthbearer.scope', 'scope')
  if (scope !== null) fields.set('scope', scope)
  secrets.push(...fields.getAll('assertion'), ...fields.getAll('client_assertion'))
  return { headers, body: fields.toString(), secrets }
}
