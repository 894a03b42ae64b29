import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import type { Variables } from '#src/object-store/s3/aws-profile.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { startForwardProxy } from '../../../support/network/forward-proxy.js'
import { failsAs } from '../../../support/stores/store-contract.js'
import { KEY, mockBucket, mockNames } from './support.js'

/** A bucket at s3.test, which only the proxy can find. The name agent.test leads to the same mock directly. */
async function behindProxy(context: TestContext, scheme: string, proxyScheme = 'http') {
  mockNames(context, { 'agent.test': '127.0.0.1' })
  const lifetime = { now: Date.now(), days: 1 }
  const authority = CertificateAuthority.create(lifetime)
  const certify = (used: string, hosts: string[]) => {
    const { key, chain } = authority.issue({ name: 'server', hosts, ...lifetime })
    return used === 'https' ? { key, cert: chain } : undefined
  }
  const { mock, open, file } = await mockBucket(context, certify(scheme, ['s3.test', 'sts.test', 'agent.test']))
  const proxy = await startForwardProxy(Number(new URL(mock.endpoint).port), certify(proxyScheme, ['127.0.0.1']))
  context.after(proxy.close)
  const own = {
    [`${scheme.toUpperCase()}_PROXY`]: `${proxyScheme}://me:p%40ss@#/word@${proxy.address}`,
    AWS_CA_BUNDLE: file('ca.pem', authority.certificate),
    AWS_ENDPOINT_URL: `${scheme}://s3.test`,
  }
  const through = (more: Variables = KEY, location = {}) => open({ variables: { ...own, ...more }, location })
  return { mock, proxy, file, open: through }
}

for (const scheme of ['http', 'https']) {
  for (const proxyScheme of ['http', 'https']) {
    test(`a bucket with ${scheme} is reached through a proxy with ${proxyScheme} and a login`, async context => {
      const { mock, proxy, open } = await behindProxy(context, scheme, proxyScheme)
      const store = open()
      const [bytes, target] = [Buffer.alloc(600_000, 'abc'), Buffer.alloc(600_000)]
      await store.put('a b', bytes)
      await store.read('a b', 0, target)
      assert.ok(target.equals(bytes))
      const url = 'http://s3.test/records/own/a%20b'
      const expected = scheme === 'https' ? ['CONNECT s3.test:443'] : [`PUT ${url}`, `GET ${url}`]
      assert.deepEqual(
        proxy.requests,
        expected.map(line => `${line} me:p@ss@#/word`),
      )
      assert.equal(mock.requests[0]!.headers.host, 's3.test')
      if (scheme === 'https') assert.equal(mock.requests[0]!.headers['proxy-authorization'], undefined)
    })
  }

  test(`failures with ${scheme} name the proxy without its login`, async context => {
    const { proxy, open } = await behindProxy(context, scheme)
    const named = (text: string) => new RegExp(`^[^@]*${text}[^@]*proxy http://${proxy.address} of HTTPS?_PROXY[^@]*$`)
    proxy.status = 407
    await failsAs(open().get('k', 99), 'refused', named('407'))
    proxy.status = 502
    await failsAs(open().get('k', 99), 'unavailable', named('502'))
    proxy.close()
    await failsAs(open().get('k', 99), 'unavailable', named('ECONNREFUSED'))
  })
}

test('the certificate at the end of a tunnel is checked', async context => {
  const { mock, open } = await behindProxy(context, 'https')
  await failsAs(open({ ...KEY, AWS_CA_BUNDLE: '' }).get('k', 99), 'refused', /certificate/)
  await failsAs(open(KEY, { endpoint: 'https://other.test' }).get('k', 99), 'refused', /altnames/)
  assert.equal(mock.requests.length, 0)
})

test('a CONNECT without an answer ends with its call', async context => {
  const { proxy, open } = await behindProxy(context, 'https')
  proxy.status = null
  const aborting = new AbortController()
  const reading = open().get('k', 99, aborting.signal)
  const [socket] = await Promise.race([once(proxy.events, 'tunnel'), reading])
  aborting.abort()
  await Promise.all([assert.rejects(reading, { name: 'AbortError' }), once(socket.resume(), 'end')])
})

test('STS is asked through the proxy, but the services of a container or an instance never are', async context => {
  const { mock, proxy, file, open } = await behindProxy(context, 'https')
  const key = '<Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey></Credentials>'
  const xml = `<R><AssumeRoleWithWebIdentityResult>${key}</AssumeRoleWithWebIdentityResult></R>`
  const json = '{"AccessKeyId":"a","SecretAccessKey":"b"}'
  mock.intercept = ({ headers: { host } }, answer) =>
    host !== 's3.test' && Boolean(answer.end(host === 'sts.test' ? xml : json))
  const agent = mock.endpoint.replace('127.0.0.1', 'agent.test')
  const identity = { AWS_WEB_IDENTITY_TOKEN_FILE: file('token', 'jwt'), AWS_ROLE_ARN: 'role' }
  await open({ ...identity, AWS_ENDPOINT_URL_STS: 'https://sts.test' }).get('k', 99)
  await open({ AWS_CONTAINER_CREDENTIALS_FULL_URI: agent }, { proxy: 'always' }).get('k', 99)
  await open({ AWS_EC2_METADATA_SERVICE_ENDPOINT: agent }, { proxy: 'always', credentials: 'instance' }).get('k', 99)
  assert.deepEqual(
    proxy.requests.map(line => line.split(/[ :]/)[1]),
    ['sts.test', 's3.test', 's3.test', 's3.test'],
  )
})
