import assert from 'node:assert/strict'
import http from 'node:http'
import net from 'node:net'
import { test } from 'node:test'
import tls from 'node:tls'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { diagnose, expectFindings, forward, login, refusing, serve, trusting } from '../../cli/doctor/setups.js'

const DAY_MS = 86_400_000
const users = { alice: 'open-sesame' }

test('a name that does not resolve, and a resolver that does not respond', async () => {
  assert.match(expectFindings(await diagnose('kafka.invalid:9092'), 'error unknown-host').problem, /ENOTFOUND/)
  const hanging = { resolve: () => new Promise<never>(() => {}), timeoutMs: 600 }
  expectFindings(await diagnose('kafka.invalid:9092', {}, hanging), 'error unknown-host')
})

test('a closed port is an error, but only a warning next to an address that works', async context => {
  const closed = await refusing(context)
  expectFindings(await diagnose(closed), 'error connection-refused')
  expectFindings(
    await diagnose(`${closed},${(await startBrokerFor(context)).bootstrapServers}`),
    'warning connection-refused',
  )
})

test('addresses of two clusters', async context => {
  const [one, other] = [await startBrokerFor(context), await startBrokerFor(context)]
  const report = await diagnose(`${one.bootstrapServers},${other.bootstrapServers}`)
  assert.deepEqual(expectFindings(report, 'error client-options').settings, { 'bootstrap.servers': one.brokers[0] })
})

test('servers that are not brokers', async context => {
  const at = async (server: net.Server, timeoutMs = 120_000) =>
    diagnose(await serve(context, server), {}, { timeoutMs })
  assert.match(expectFindings(await at(http.createServer()), 'error not-kafka').problem, /speaks HTTP/)
  expectFindings(await at(net.createServer(socket => socket.write('SSH-2.0-test\r\n'))), 'error not-kafka')
  const closing = net.createServer(socket => socket.destroy())
  assert.match(expectFindings(await at(closing), 'error no-response').problem, /closes them/)
  assert.match(expectFindings(await at(net.createServer(), 6000), 'error no-response').problem, /within 1000 ms/)
})

test('the port of a controller', async context => {
  const { bootstrapControllers } = await startClusterFor(context, { brokers: 1 })
  expectFindings(await diagnose(bootstrapControllers), 'error controller-listener')
})

const PROTOCOLS = { PLAINTEXT: {}, SSL: { tls: true }, SASL_PLAINTEXT: { users }, SASL_SSL: { tls: true, users } }
for (const [needed, options] of Object.entries(PROTOCOLS)) {
  test(`each other protocol at a ${needed} listener`, async context => {
    const { bootstrapServers, ca } = await startBrokerFor(context, options)
    for (const used of Object.keys(PROTOCOLS)) {
      const properties = { ...(ca && trusting(ca)), ...login(users.alice), 'security.protocol': used }
      const report = await diagnose(bootstrapServers, properties)
      if (used === needed) expectFindings(report)
      else assert.deepEqual(expectFindings(report, 'error wrong-protocol').settings?.['security.protocol'], needed)
    }
  })
}

test('the proposed login works, and a wrong password is not printed', async context => {
  const { bootstrapServers } = await startBrokerFor(context, { users })
  const { settings } = expectFindings(await diagnose(bootstrapServers), 'error wrong-protocol')
  const filled = JSON.stringify(settings).replace('<user>', 'alice').replace('<password>', users.alice)
  expectFindings(await diagnose(bootstrapServers, JSON.parse(filled)))
  const report = await diagnose(bootstrapServers, login('not-this'))
  expectFindings(report, 'error login-failed')
  assert.doesNotMatch(JSON.stringify(report), /not-this/)
})

test('a password for TLS is not sent to a listener without TLS', async context => {
  const { bootstrapServers } = await startBrokerFor(context, { users })
  const sent: Buffer[] = []
  const address = await forward(
    context,
    () => bootstrapServers,
    bytes => sent.push(bytes) > 0,
  )
  const report = await diagnose(address, { ...login(users.alice), 'security.protocol': 'SASL_SSL' })
  expectFindings(report, 'error wrong-protocol')
  assert.ok(!Buffer.concat(sent).includes(users.alice))
})

test('a mechanism that the listener does not offer', async context => {
  const { bootstrapServers } = await startBrokerFor(context, { users })
  const module = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule'
  const report = await diagnose(bootstrapServers, {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.jaas.config': `${module} required unsecuredLoginStringClaim_sub="alice";`,
  })
  assert.equal(expectFindings(report, 'error sasl-mechanism').settings?.['sasl.mechanism'], 'SCRAM-SHA-512')
})

test('a certificate of an unknown authority, or for another name', async context => {
  const { bootstrapServers, port, ca } = await startBrokerFor(context, { tls: true })
  expectFindings(await diagnose(bootstrapServers, { 'security.protocol': 'SSL' }), 'error certificate-untrusted')
  const { problem } = expectFindings(await diagnose(`alias.invalid:${port}`, trusting(ca)), 'error certificate-name')
  assert.match(problem, /DNS:localhost.*not for alias\.invalid/)
})

test('a certificate that has expired, is not valid yet, or expires soon', async context => {
  const authority = CertificateAuthority.create({ now: Date.now() - 1000 * DAY_MS, days: 3000 })
  const cases = [
    [400, 'error', /expired on/],
    [-9, 'error', /not valid before/],
    [360, 'warning', /expires in [\d.]+ days, on/],
  ] as const
  for (const [ageDays, severity, text] of cases) {
    const request = { name: 'node', hosts: ['127.0.0.1'], now: Date.now() - ageDays * DAY_MS, days: 365 }
    const { key, chain } = authority.issue(request)
    const proxy = tls.createServer({ key, cert: chain }, outer => {
      outer
        .on('error', () => {})
        .pipe(net.connect(port, '127.0.0.1').on('error', () => {}))
        .pipe(outer)
    })
    const address = await serve(context, proxy)
    const { port } = await startBrokerFor(context, { options: { 'advertised.listeners': `PLAINTEXT://${address}` } })
    const report = await diagnose(address, trusting(authority.certificate))
    assert.match(expectFindings(report, `${severity} certificate-dates`).problem, text)
  }
})

test('a client without a certificate, or with one of another authority', async context => {
  const node = await startBrokerFor(context, { tls: true, options: { 'ssl.client.auth': 'required' } })
  const withKey = ({ key, cert }: { key: string; cert: string }) => {
    const store = { 'ssl.keystore.type': 'PEM', 'ssl.keystore.key': key, 'ssl.keystore.certificate.chain': cert }
    return diagnose(node.bootstrapServers, { ...trusting(node.ca), ...store })
  }
  expectFindings(await diagnose(node.bootstrapServers), 'error wrong-protocol')
  expectFindings(await diagnose(node.bootstrapServers, trusting(node.ca)), 'error client-certificate')
  const lifetime = { now: Date.now(), days: 9 }
  const foreign = CertificateAuthority.create(lifetime).issue({ name: 'alice', ...lifetime })
  expectFindings(await withKey({ key: foreign.key, cert: foreign.chain }), 'error client-certificate')
  expectFindings(await withKey(node.clientCertificate('alice')))
})

test('no common version of TLS', async context => {
  const { bootstrapServers, ca } = await startBrokerFor(context, {
    tls: true,
    options: { 'ssl.enabled.protocols': 'TLSv1.3' },
  })
  const old = { ...trusting(ca), 'ssl.protocol': 'TLSv1.2', 'ssl.enabled.protocols': 'TLSv1.2' }
  const { settings } = expectFindings(await diagnose(bootstrapServers, old), 'error tls-failed')
  expectFindings(await diagnose(bootstrapServers, { ...old, ...settings }))
})
