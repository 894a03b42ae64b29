import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { brokerConfigFrom } from '#src/config/start.js'
import { createNodeNetwork } from '#src/runtime/node/network.js'
import type { TlsContext, TlsSettings } from '#src/runtime/ports.js'
import { DAY_MS } from '#src/runtime/x509/validity.js'
import { ANONYMOUS } from '#src/security/principal.js'
import type { CertificateRequest } from '#src/security/tls/certificate-authority.js'
import { openNodeTls } from '#src/security/tls/node-tls.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { authority, HOSTS, LIFETIME, otherAuthority } from './support.js'

/** A node that is only a broker. */
const OPTIONS = {
  'process.roles': 'broker',
  'node.id': '1',
  'controller.quorum.voters': '2@localhost:9093',
  'controller.listener.names': 'CONTROLLER',
  listeners: 'INNER://localhost:9092',
  'inter.broker.listener.name': 'INNER',
  'listener.security.protocol.map': 'INNER:SSL,CONTROLLER:PLAINTEXT',
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.location': 'node.pem',
  'ssl.truststore.type': 'PEM',
  'ssl.truststore.location': 'ca.pem',
}

function keyStore(request: Partial<CertificateRequest> = {}, issuer = authority): string {
  const { key, chain } = issuer.issue({ ...LIFETIME, name: 'node', hosts: HOSTS, ...request })
  return key + chain
}

const PEERS = { interBroker: true, controller: true }
const NO_PEERS = { interBroker: false, controller: false }
const MISMATCHED = otherAuthority.key + authority.issue({ ...LIFETIME, name: 'node', hosts: HOSTS }).chain
const settingsOf = (context: TlsContext) => (context as TlsContext & { settings: TlsSettings }).settings

async function open(
  options: Record<string, string> = {},
  store = keyStore(),
  properties: Record<string, string> = {},
  base: Record<string, string> = OPTIONS,
) {
  const started = brokerConfigFrom({ properties: new Map(Object.entries({ ...base, ...options })) })
  if (!started.ok) throw new Error(started.lines.join('\n'))
  const files: Record<string, string> = { 'node.pem': store, 'ca.pem': authority.certificate }
  const [clock, logger, network] = [new VirtualClock(), keepingLogger(), createNodeNetwork()]
  clock.epochMs = LIFETIME.now
  const engine = await network.loadTls!()
  const createContext = (settings: TlsSettings) => ({ ...engine.createContext(settings), settings })
  const tls = await openNodeTls(started.config, {
    clock,
    logger,
    systemProperties: new Map(Object.entries(properties)),
    network: { ...network, loadTls: async () => ({ ...engine, createContext }) },
    disk: { fileSize: path => files[path]?.length ?? -1, readFile: path => Buffer.from(files[path]!) },
  })
  return {
    tls,
    files,
    clock,
    takeLog: () =>
      logger.lines
        .splice(0)
        .map(({ message }) => message)
        .join('\n'),
    served: () => settingsOf(tls.server('INNER')).identities.map(({ key, chain }) => key + chain)[0],
    withOption: (name: string, value: string) =>
      started.config.withDynamic(new Map(), new Map([[`listener.name.inner.${name}`, value]])).config,
  }
}

test('options of a listener override those of the broker, also for connections to controllers', async () => {
  const { tls, takeLog, clock } = await open({
    'listener.security.protocol.map': 'INNER:SSL,CONTROLLER:SSL',
    'listener.name.controller.ssl.endpoint.identification.algorithm': '',
  })
  assert.equal(settingsOf(tls.client('INNER')).checksHost, true)
  assert.equal(settingsOf(tls.client('CONTROLLER')).checksHost, false)
  assert.equal(takeLog(), '')
  tls.close()
  assert.equal(clock.timerCount, 0)
})

test('a SASL_SSL listener asks for certificates only with its own ssl.client.auth', async () => {
  const { tls, takeLog } = await open({
    listeners: 'INNER://localhost:1,A://localhost:2,B://localhost:3',
    'listener.security.protocol.map': 'INNER:SSL,A:SASL_SSL,B:SASL_SSL,CONTROLLER:PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'ssl.client.auth': 'requested',
    'listener.name.b.ssl.client.auth': 'required',
  })
  assert.deepEqual(
    ['INNER', 'A', 'B'].map(name => settingsOf(tls.server(name)).clientAuth),
    ['requested', 'none', 'required'],
  )
  assert.match(takeLog(), /set listener.name.a.ssl.client.auth$/)
})

test('required client certificates need a trust store, because anyone can get one from a public authority', async () => {
  const { 'ssl.truststore.location': _, ...base } = OPTIONS
  await assert.rejects(open({ 'ssl.client.auth': 'required' }, keyStore(), {}, base), /without a trust store/)
  await open({}, keyStore(), {}, base)
})

test('a wrong option stops the start', async () => {
  await assert.rejects(open({ 'ssl.keystore.location': 'x' }), /listener INNER: .* x: the file does not exist/)
  await assert.rejects(open({ 'listener.name.inner.ssl.client.auth': 'require' }), /ssl.client.auth/)
  await assert.rejects(open({ 'ssl.cipher.suites': 'TLS_RSA_WITH_NULL_SHA' }), /no available suite/)
  await assert.rejects(open({}, ' '.repeat(5_000_000)), /larger than/)
})

test('an option that only outgoing connections use is fatal only if the node cannot work without them', async () => {
  const none = { 'ssl.endpoint.identification.algorithm': 'none' }
  const { tls, takeLog } = await open(none)
  assert.match(takeLog(), /connections to other nodes will fail: .*algorithm=none is not supported/)
  await assert.rejects(tls.client('INNER').connect(null as never, 'localhost', 1), /algorithm=none is not supported/)
  assert.equal(tls.settings('INNER', 'client').checksHost, true)
  const toControllers = { 'listener.security.protocol.map': 'INNER:SSL,CONTROLLER:SSL' }
  await assert.rejects(open({ ...none, ...toControllers }), /listener CONTROLLER: .*algorithm=none/)
  const running = await open()
  assert.match(
    String(running.tls.checkChange(running.withOption('ssl.endpoint.identification.algorithm', 'none'))),
    /none/,
  )
})

test("the trust store in Java's system properties applies where the options name none", async () => {
  const { 'ssl.truststore.location': _, ...options } = OPTIONS
  const properties = { 'javax.net.ssl.trustStore': 'ca.pem', 'javax.net.ssl.trustStoreType': 'PEM' }
  const trustedOf = async (more: Record<string, string>) => {
    const { tls, takeLog } = await open({}, keyStore(), { ...properties, ...more }, options)
    return [settingsOf(tls.server('INNER')).trusted, takeLog()]
  }
  assert.deepEqual(await trustedOf({}), [[authority.certificate], ''])
  assert.match(String(await trustedOf({ 'javax.net.ssl.trustStore': 'x' })), /^,.*x does not exist/)
  await assert.rejects(trustedOf({ 'com.sun.net.ssl.checkRevocation': 'true' }), /neither revocation lists nor OCSP/)
})

test('principals follow the mapping rules', async () => {
  const { tls } = await open({
    'ssl.client.auth': 'requested',
    'ssl.principal.mapping.rules': 'RULE:^CN=app-(.*)$/$1/',
  })
  const der = (name: string) => new X509Certificate(keyStore({ name })).raw
  assert.equal(tls.principalOf('INNER', null), ANONYMOUS)
  assert.equal(tls.principalOf('INNER', der('app-shop')).name, 'shop')
  assert.throws(() => tls.principalOf('INNER', der('shop')), /no rule .* applies to CN=shop/)
})

test('warns at start about certificates that peers will refuse', async () => {
  const cases: [string, RegExp][] = [
    [keyStore({ now: LIFETIME.now - 350 * DAY_MS }), /CN=node expires soon/],
    [keyStore({ now: LIFETIME.now - 400 * DAY_MS }), /CN=node expired on/],
    [keyStore({ hosts: ['kafka'] }), /\(DNS:kafka\) does not cover the advertised host localhost/],
    [keyStore({}, otherAuthority), /does not accept the own certificate/],
    [MISMATCHED, /does not match its private key/],
  ]
  for (const [store, warning] of cases) assert.match((await open({}, store)).takeLog(), warning)
})

test('loads a changed file when it has stopped changing', async () => {
  const { files, clock, served, takeLog, tls } = await open()
  const [before, client] = [served(), tls.client('INNER')]
  for (let i = 0; i < 3; i++) {
    files['node.pem'] = keyStore({ hosts: [...HOSTS, 'more'] })
    await clock.advance(1000)
    assert.equal(served(), before)
  }
  await clock.advance(5000)
  assert.equal(served(), files['node.pem'])
  assert.notEqual(tls.client('INNER'), client)
  assert.equal(takeLog(), 'reloaded the TLS stores')
})

test('a bad replacement is refused as an option, and as a file it is logged once', async () => {
  const { files, clock, served, takeLog, tls, withOption } = await open()
  const before = served()
  const cases: [string, RegExp][] = [
    ['', /is empty/],
    [keyStore().slice(0, -100), /incomplete/],
    [MISMATCHED, /does not match its private key/],
    [keyStore({ name: 'other' }), /DistinguishedName does not match/],
    [keyStore({ hosts: ['localhost'] }), /SubjectAltNames do not match/],
    [keyStore({ now: LIFETIME.now - 400 * DAY_MS }), /expired/],
    [keyStore({}, otherAuthority), /first add its authority/],
  ]
  for (const [store, reason] of cases) {
    files['node.pem'] = store
    assert.match(tls.checkChange(withOption('ssl.keystore.location', 'node.pem')) ?? '', reason)
    assert.equal(tls.checkChange(withOption('max.connections', '5')), null)
    await clock.advance(2000)
    assert.match(takeLog(), reason)
    await clock.advance(70_000)
    assert.deepEqual([takeLog(), served()], ['', before])
  }
})

test('dynamic options take effect at once, and may change names if that is allowed', async () => {
  const { files, served, tls, withOption } = await open({
    'ssl.allow.dn.changes': 'true',
    'ssl.allow.san.changes': 'true',
  })
  files['next.pem'] = keyStore({ name: 'other', hosts: ['localhost'] })
  const next = withOption('ssl.keystore.location', 'next.pem')
  assert.equal(tls.checkChange(next), null)
  assert.equal(served(), files['node.pem'])
  tls.onOptions(next)
  assert.equal(served(), files['next.pem'])
})

test('the authority is replaced in three steps', async () => {
  const { files, clock, takeLog } = await open()
  const replace = async (path: string, text: string) => {
    files[path] = text
    await clock.advance(2000)
    return takeLog()
  }
  assert.match(await replace('ca.pem', otherAuthority.certificate), /first replace it on all nodes/)
  assert.match(await replace('ca.pem', authority.certificate + otherAuthority.certificate), /^reloaded/)
  assert.match(await replace('node.pem', keyStore({}, otherAuthority)), /^reloaded/)
  assert.match(await replace('ca.pem', otherAuthority.certificate), /^reloaded/)
})

test('stored options that cannot be loaded never leave the earlier rules for clients in effect', async () => {
  const { tls, files, clock, takeLog, served, withOption } = await open()
  const store = served()
  const storing = (name: string, value: string) => {
    const config = withOption(name, value)
    return config.withDynamic(new Map(), new Map([...config.brokerConfig, ['ssl.client.auth', 'required']])).config
  }
  const admission = () => {
    const { clientAuth, trusted } = settingsOf(tls.server('INNER'))
    return [clientAuth, trusted?.length]
  }
  const missingKeys = storing('ssl.keystore.location', 'missing.pem')
  tls.onOptions(missingKeys)
  assert.deepEqual([...admission(), served()], ['required', 1, store])
  assert.equal(tls.checkChange(missingKeys, ['listener.name.other.ssl.keystore.location']), null)
  tls.onOptions(storing('ssl.truststore.location', 'new-ca.pem'))
  assert.deepEqual(admission(), ['required', 0])
  assert.match(takeLog(), /refusing all clients.*new-ca.pem/)
  files['new-ca.pem'] = authority.certificate
  await clock.advance(2000)
  assert.deepEqual(admission(), ['required', 1])
})

test('stores that would fail after a restart are reported, but a replacement that only needs a restart is not', async () => {
  const { tls, files, clock } = await open()
  const findProblems = (hasPeers = true) =>
    tls
      .findRestartProblems(hasPeers ? PEERS : NO_PEERS)
      .map(({ problem }) => problem)
      .join()
  files['node.pem'] = keyStore({ name: 'renamed' })
  assert.equal(findProblems(), '')
  files['node.pem'] = MISMATCHED
  assert.match(findProblems(), /does not match its private key/)
  files['node.pem'] = 'no key store'
  assert.notEqual(findProblems(false), '')
  files['node.pem'] = keyStore()
  clock.epochMs += (LIFETIME.days + 1) * DAY_MS
  assert.match(findProblems(), /expired on/)
  assert.equal(findProblems(false), '')
})

/** A node that is only a controller. */
const CONTROLLER = {
  ...Object.fromEntries(Object.entries(OPTIONS).filter(([name]) => name !== 'inter.broker.listener.name')),
  'process.roles': 'controller',
  'node.id': '2',
  listeners: 'CONTROLLER://localhost:9093',
  'listener.security.protocol.map': 'CONTROLLER:SSL',
}

for (const [listener, base] of [
  ['INNER', OPTIONS],
  ['CONTROLLER', CONTROLLER],
] as const) {
  test(`listener ${listener} refuses and reports stores of another authority, unless it is rotated in`, async () => {
    const { tls, files, clock, takeLog } = await open({}, keyStore(), {}, base)
    const replace = async (path: string, text: string) => {
      files[path] = text
      await clock.advance(2000)
      return `${takeLog()} | ${tls.findRestartProblems(PEERS)[0]?.problem ?? 'safe'}`
    }
    const [old, renewed] = [files['node.pem']!, keyStore({}, otherAuthority)]
    assert.match(await replace('node.pem', renewed), /^keeping the current.* \| .*first add its authority/)
    assert.deepEqual(tls.findRestartProblems(NO_PEERS), [])
    files['node.pem'] = old
    assert.match(await replace('ca.pem', otherAuthority.certificate), /^keeping the current.* \| .*first replace it/)

    const reloaded = 'reloaded the TLS stores | safe'
    assert.equal(await replace('ca.pem', authority.certificate + otherAuthority.certificate), reloaded)
    assert.equal(await replace('node.pem', renewed), reloaded)
    assert.equal(await replace('ca.pem', otherAuthority.certificate), reloaded)
  })
}

test('a controller whose trust store never accepted its own certificate can renew it', async () => {
  const { tls, files, clock, takeLog } = await open({}, keyStore({}, otherAuthority), {}, CONTROLLER)
  files['node.pem'] = keyStore({}, otherAuthority)
  assert.deepEqual(tls.findRestartProblems(PEERS), [])
  await clock.advance(2000)
  assert.equal(takeLog(), 'reloaded the TLS stores')
})
