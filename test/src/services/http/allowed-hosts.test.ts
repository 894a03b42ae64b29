import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get } from 'node:http'
import { hostname } from 'node:os'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { bearer, webCall } from '../../../support/web-call.js'

const EVERY_INTERFACE = { 'registry.listener': ':0', 'http.listener': ':0' }
const FOREIGN = [
  'site.example',
  'site.example.:8081',
  'localhost.site.example',
  '127.0.0.1.site.example',
  'ottla.svc.site.example',
  'ottla.internal.site.example',
  'site.notlocal',
]

/** Returns those of the host names that the server answers to. */
async function acceptedOf(url: string, hosts: readonly string[], headers = {}): Promise<string[]> {
  const statusOf = async (host: string) => {
    const [response] = await once(get(url, { agent: false, headers: { host, ...headers } }), 'response')
    return response.resume().statusCode
  }
  const statuses = await Promise.all(hosts.map(statusOf))
  assert.deepEqual(
    statuses.filter(status => status !== 200 && status !== 403),
    [],
  )
  return hosts.filter((_, index) => statuses[index] === 200)
}

test('ports on every interface refuse foreign names, and answer to those of containers and Kubernetes', async () => {
  const own = [
    'localhost:8081',
    '10.1.2.3:9404',
    '[fd00::1]:9404',
    'schema-registry:8081',
    'project_ottla_1',
    'host.docker.internal:8081',
    'ottla.prod.svc',
    'Ottla.Prod.svc.cluster.local.:8081',
    'registry.localhost',
    'kafka-0.nodes.prod.svc.corp.example',
    'kafka-0.nodes',
    hostname(),
  ]
  const advertised = { 'advertised.listeners': 'PLAINTEXT://kafka-0.nodes.prod.svc.corp.example:9092' }
  await using kafka = await startBroker({ options: { ...EVERY_INTERFACE, ...advertised } })
  for (const url of [`${kafka.registryUrl}/v1/metadata/id`, `${kafka.httpUrl}/metrics`]) {
    assert.deepEqual(await acceptedOf(url, [...FOREIGN, ...own]), own)
  }
  assert.deepEqual(await acceptedOf(`${kafka.httpUrl}/readyz`, FOREIGN), FOREIGN)
})

test('a refusal names the config, and each of the first names is logged once', async () => {
  const logger = keepingLogger()
  await using kafka = await startBroker({ options: EVERY_INTERFACE, logger })
  const url = `${kafka.registryUrl}/subjects`
  const logged = () => logger.lines.filter(line => JSON.stringify(line).includes('http.allowed.hosts')).length
  const { body } = await webCall(url, { headers: { host: 'site.example:8081' } })
  assert.equal(body.error_code, 403)
  assert.match(String(body.message), /'site.example' is unknown .* http.allowed.hosts \(KAFKA_HTTP_ALLOWED_HOSTS/)
  await acceptedOf(url, ['site.example', 'SITE.example:1'])
  assert.equal(logged(), 1)
  const many = Array.from({ length: 110 }, (_, index) => `${index}.site.example`)
  await acceptedOf(url, many)
  assert.equal(logged(), 100)
})

test('http.allowed.hosts adds names and subdomains on every port', async () => {
  const options = { ...EVERY_INTERFACE, 'http.allowed.hosts': 'Proxy.example, *.kafka.example' }
  await using kafka = await startBroker({ console: true, options })
  const added = ['proxy.example:443', 'a.kafka.example', 'a.b.kafka.example']
  const others = ['a.proxy.example', 'kafka.example', 'notkafka.example']
  for (const url of [`${kafka.registryUrl}/subjects`, `${kafka.httpUrl}/metrics`, `${kafka.consoleUrl}/api/session`]) {
    assert.deepEqual(await acceptedOf(url, [...added, ...others]), added)
  }
  const page = { origin: 'https://proxy.example' }
  const behindProxy = await acceptedOf(`${kafka.consoleUrl}/api/session`, ['proxy.example', 'a.kafka.example'], page)
  assert.deepEqual(behindProxy, ['proxy.example'])
})

test('an entry of http.allowed.hosts that could never match stops the start', async () => {
  for (const entry of ['https://proxy.example', 'proxy.example:443', '.example', 'kafka-*.example']) {
    const start = startBroker({ registry: true, options: { 'http.allowed.hosts': entry } })
    await assert.rejects(start, /http.allowed.hosts: .* is not a host name/)
  }
})

test('a name that a neighbour can claim reaches no port on loopback, and changes nothing from a page', async () => {
  await using kafka = await startBroker({ console: true, options: EVERY_INTERFACE })
  const names = ['neighbour', 'neighbour.local', 'host.docker.internal']
  assert.deepEqual(await acceptedOf(`${kafka.consoleUrl}/api/session`, names), ['host.docker.internal'])
  const page = { origin: 'http://neighbour.local' }
  assert.deepEqual(await acceptedOf(`${kafka.registryUrl}/subjects`, ['neighbour.local'], page), [])
})

test('with a login or a token, every name works', async () => {
  const options = { ...EVERY_INTERFACE, 'http.token': 'secret' }
  await using kafka = await startBroker({ console: true, users: { alice: 'a' }, options })
  const { headers } = bearer('secret')
  assert.deepEqual(await acceptedOf(`${kafka.httpUrl}/metrics`, FOREIGN, headers), FOREIGN)
  assert.deepEqual(await acceptedOf(`${kafka.consoleUrl}/api/session`, FOREIGN), FOREIGN)
  const statusOf = async (auth: string | null) =>
    (await webCall(`${kafka.registryUrl}/subjects`, { auth, headers: { host: 'proxy.example' } })).status
  assert.deepEqual([await statusOf('alice:a'), await statusOf(null)], [200, 401])
})

test('with HTTPS every name works, and the metrics answer to the names in the certificate', async () => {
  const lifetime = { now: Date.now(), days: 1 }
  const authority = CertificateAuthority.create(lifetime)
  const hosts = ['localhost', '127.0.0.1', 'certified.example']
  const { key, chain } = authority.issue({ name: 'node', hosts, ...lifetime })
  const stores = {
    'ssl.keystore.key': key,
    'ssl.keystore.certificate.chain': chain,
    'ssl.truststore.certificates': authority.certificate,
  }
  await using kafka = await startBroker({ tls: true, options: { ...EVERY_INTERFACE, ...stores } })
  const throughProxy = { ca: authority.certificate, servername: 'localhost', headers: { host: 'proxy.example' } }
  assert.equal((await webCall(`${kafka.registryUrl}/subjects`, throughProxy)).status, 200)
  assert.deepEqual(await acceptedOf(`${kafka.httpUrl}/metrics`, ['certified.example', ...FOREIGN]), [
    'certified.example',
  ])
})

test('forms and plain text from other sites change nothing, even if every name is allowed', async () => {
  const options = { ...EVERY_INTERFACE, 'http.controls.enable': true, 'http.allowed.hosts': '*' }
  await using kafka = await startBroker({ console: true, options })
  assert.deepEqual(await acceptedOf(`${kafka.httpUrl}/metrics`, FOREIGN), FOREIGN)
  const urls = [
    `${kafka.registryUrl}/subjects/orders-value/versions`,
    `${kafka.httpUrl}/test/reset`,
    `${kafka.consoleUrl}/api/groups/delete`,
  ]
  for (const url of urls) {
    for (const origin of ['https://site.example', 'null', 'http://127.0.0.1:1']) {
      const { status } = await webCall(url, { headers: { origin, 'content-type': 'text/plain' } }, {})
      assert.equal(status, 403, `${origin} to ${url}`)
    }
  }
})
