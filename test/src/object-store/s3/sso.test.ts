import assert from 'node:assert/strict'
import { createHash, randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { startForwardProxy } from '../../../support/network/forward-proxy.js'
import { failsAs } from '../../../support/stores/store-contract.js'
import { mockBucket, mockNames, signerOf } from './support.js'

const configOf = (session: string) =>
  [
    `[profile dev]\nsso_session = ${session}\nsso_account_id = 1\nsso_role_name = reader\ndefaults_mode = auto`,
    `[sso-session ${session}]\nsso_region = eu-west-1\nsso_start_url = https://start.test`,
  ].join('\n')

/** An SSO profile. Only the proxy finds sso.test, whose keys are named after the role and the token. */
async function ssoProfile(context: TestContext) {
  mockNames(context)
  const { mock, open, file } = await mockBucket(context)
  const proxy = await startForwardProxy(Number(new URL(mock.endpoint).port))
  context.after(proxy.close)
  // The SDK remembers the renewals of each session for as long as the process runs.
  const session = randomUUID()
  const config = file('config', configOf(session))
  const variables = {
    HOME: dirname(config),
    AWS_CONFIG_FILE: config,
    AWS_PROFILE: 'dev',
    AWS_ENDPOINT_URL: 'http://sso.test',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: mock.endpoint,
    AWS_CONTAINER_CREDENTIALS_FULL_URI: mock.endpoint,
    HTTP_PROXY: proxy.address,
  }
  // The SDK reads only process.env.
  const { env } = process
  process.env = variables
  context.after(() => void (process.env = env))
  mock.intercept = ({ path, headers }, answer) => {
    if (headers.host !== 'sso.test') return false
    const accessKeyId = `reader-${headers['x-amz-sso_bearer_token']}`
    const roleCredentials = { accessKeyId, secretAccessKey: 's', sessionToken: 't', expiration: 4e12 }
    answer.end(JSON.stringify(path === '/token' ? { accessToken: 'renewed', expiresIn: 3600 } : { roleCredentials }))
    return true
  }
  const logIn = (expiresAt: string): void => {
    mkdirSync(join(variables.HOME, '.aws/sso/cache'), { recursive: true })
    const token = { accessToken: 'first', expiresAt, clientId: 'c', clientSecret: 's', refreshToken: 'r' }
    file(`.aws/sso/cache/${createHash('sha1').update(session).digest('hex')}.json`, JSON.stringify(token))
  }
  const get = (limits = {}) => open({ variables, location: { endpoint: mock.endpoint }, limits }).get('k', 99)
  /** Answers the next `count` renewals with this status. Returns a function that counts all renewals. */
  const failRenewals = (status: number, count: number) => {
    const usual = mock.intercept!
    let renewals = 0
    mock.intercept = (request, answer) => {
      if (request.path !== '/token' || ++renewals > count) return usual(request, answer)
      answer.writeHead(status).end()
      return true
    }
    return () => renewals
  }
  return { mock, proxy, logIn, get, failRenewals }
}

test('an SSO profile uses the token of the login, and renews it, through the proxy and without warnings', async t => {
  const { mock, proxy, logIn, get } = await ssoProfile(t)
  const warnings = [t.mock.method(process, 'emitWarning'), t.mock.method(console, 'warn')]
  logIn('2999-01-01T00:00:00Z')
  await get()
  logIn('2000-01-01T00:00:00Z')
  await get()
  const exchange = 'GET http://sso.test/federation/credentials?role_name=reader&account_id=1'
  assert.deepEqual(proxy.requests, [exchange, 'POST http://sso.test/token', exchange])
  assert.equal(JSON.parse(String(mock.requests[2]!.body)).refreshToken, 'r')
  assert.deepEqual(mock.requests.map(signerOf), ['', 'reader-first us-east-1', '', '', 'reader-renewed us-east-1'])
  assert.deepEqual(
    warnings.flatMap(({ mock }) => mock.calls),
    [],
  )
})

test('a failure of SSO names its cause and no secret, and no other source is asked', async context => {
  const { mock, proxy, logIn, get } = await ssoProfile(context)
  await failsAs(get(), 'refused', /AWS SSO: .*was not found.*aws sso login/)
  logIn('2999-01-01T00:00:00Z')
  proxy.status = 401
  await failsAs(get(), 'refused', /AWS SSO: HTTP status 401.*run `aws sso login --profile dev`$/)
  proxy.status = null
  await failsAs(get({ idleMs: 50 }), 'unavailable', /AWS SSO: no progress for 50 ms/)
  assert.equal(mock.requests.length, 0)
  proxy.status = 200
  mock.intercept = (_request, answer) => answer.end('{"secretAccessKey":hunter2}') !== undefined
  await failsAs(get(), 'unavailable', /AWS SSO: the answer is not complete JSON$/)
})

test('a renewal that gets a 503 is repeated', async context => {
  const { mock, logIn, get, failRenewals } = await ssoProfile(context)
  logIn('2000-01-01T00:00:00Z')
  failRenewals(503, 1)
  await get()
  assert.equal(signerOf(mock.requests.at(-1)!), 'reader-renewed us-east-1')
})

test('an outage during a renewal stays an outage while the SDK pauses, and a new login ends it', async context => {
  const { logIn, get, failRenewals } = await ssoProfile(context)
  logIn('2000-01-01T00:00:00Z')
  failRenewals(503, Infinity)
  await failsAs(get({ idleMs: 1000 }), 'unavailable', /AWS SSO: HTTP status 503(?!.*sso login)/)
  await failsAs(get(), 'unavailable', /AWS SSO: HTTP status 503(?!.*sso login)/)
  logIn('2999-01-01T00:00:00Z')
  await get()
})

test('a refused renewal is not repeated, and asks for a login', async context => {
  const { logIn, get, failRenewals } = await ssoProfile(context)
  logIn('2000-01-01T00:00:00Z')
  const countRenewals = failRenewals(400, Infinity)
  await failsAs(get(), 'refused', /AWS SSO: HTTP status 400.*run `aws sso login --profile dev`$/)
  assert.equal(countRenewals(), 1)
})
