import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { readImageOptions } from '#src/cli/container/image-environment.js'
import { loadConfig } from '#src/cli/node/load-config.js'
import { STANDARD_AUTHORIZER } from '#src/config/authorizer.js'
import { brokerOptions } from '#src/config/options.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { startBroker } from '#src/index.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { commandsFor } from '../../cli/admin/run.js'

type Options = Readonly<Record<string, string>>

const MAP = 'listener.security.protocol.map'
const OPEN: Options = {
  'process.roles': 'broker,controller',
  'node.id': '1',
  'controller.quorum.voters': '1@localhost:9093',
  'controller.listener.names': 'CONTROLLER',
  listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
  [MAP]: 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
}
const SECURED: Options = {
  ...OPEN,
  listeners: `${OPEN.listeners},MUTUAL://localhost:9094,SASL_SSL://localhost:9095`,
  [MAP]: `${OPEN[MAP]},MUTUAL:SSL,SASL_SSL:SASL_SSL,SSL:SSL,ELSEWHERE:SASL_SSL`,
}
const CONTROLLER: Options = { ...SECURED, 'process.roles': 'controller', listeners: 'CONTROLLER://localhost:9093' }

/** Returns why a node does not start with these added lines, or '' if it starts. */
function refusalOf(base: Options, lines: string): string {
  const added = lines.split('\n').map(line => /^(.*?)=(.*)$/.exec(line)!.slice(1) as [string, string])
  const loaded = brokerConfigFrom({ properties: new Map([...Object.entries(base), ...added]) })
  return loaded.ok ? '' : loaded.lines.join('\n')
}

test('a misspelled or misplaced security config stops the start, and the message names the right one', () => {
  const meant: Readonly<Record<string, readonly string[]>> = {
    'authorizer.class.name': [
      'authoriser.class.name',
      'Authorizer.Class.Name',
      'authorizer_class_name',
      'authorizer-class-name',
      'authorizer.classname',
      'authorizer.class',
      'authorizer',
      'acl.enabled',
      'authorizer.class.name\u200b',
      '\u00a0authorizer.class.name',
      '\u0430uthorizer.class.name',
      'KAFKA_AUTHORIZER_CLASS_NAME',
      'kafka.authorizer.class.name',
      'listener.name.mutual.authorizer.class.name',
    ],
    'super.users': ['super.user', 'superusers', 'super.usres', 'listener.name.sasl_ssl.super.users'],
    'allow.everyone.if.no.acl.found': ['allow.everyone.if.no.acls.found', 'allow.everyone'],
    'ssl.client.auth': ['ssl.client.auht', 'ssl.client.authentication', 'tls.client.auth', 'client.auth'],
    'ssl.truststore.location': ['ssl.trustore.location', 'ssl.trust.store.location'],
    'ssl.enabled.protocols': ['ssl.enable.protocols'],
    'sasl.enabled.mechanisms': ['sasl.enabled.mechanism'],
    'sasl.oauthbearer.expected.issuer': ['sasl.oauthbearer.issuer', 'sasl.oauth.bearer.expected.issuer'],
    'connections.max.reauth.ms': ['connection.max.reauth.ms', 'connections.reauth.max.ms'],
    'delegation.token.max.lifetime.ms': ['delegation.token.max.lifetime'],
    'security.inter.broker.protocol': ['inter.broker.security.protocol'],
    [MAP]: ['listeners.security.protocol.map', 'security.protocol.map'],
    listeners: ['listener'],
    'http.token': ['http.tokn', 'http.token.file'],
    'console.read.only': ['console.readonly'],
    'listener.name.mutual.ssl.client.auth': [
      'mutual.ssl.client.auth',
      'listener.name.mutual.ssl.client.auht',
      'listener.name.mutual.client.auth',
      'listener.name.mutual.plain.ssl.client.auth',
    ],
    'listener.name.<listener>.ssl.client.auth': [
      'listener.mutual.ssl.client.auth',
      'listners.name.mutual.ssl.client.auth',
    ],
    'listener.name.sasl_ssl.plain.sasl.jaas.config': ['listener.name.sasl_ssl.plain.jaas.config'],
    'listener.name.<listener>.plain.sasl.jaas.config': ['plain.sasl.jaas.config'],
  }
  for (const [right, names] of Object.entries(meant)) {
    for (const name of names) {
      const refusal = refusalOf(SECURED, `${name}=hush`)
      assert.ok(refusal.endsWith(`Did you mean ${right}?`), `${name}: ${refusal}`)
      assert.doesNotMatch(refusal, /hush/)
    }
  }
})

test('a security config that would protect nothing stops the start', () => {
  const cases: readonly (readonly [Options, string, RegExp])[] = [
    [SECURED, 'listener.name.MUTUAL.ssl.client.auth=required', /in lower case/],
    [SECURED, 'listener.name.mutal.ssl.client.auth=required', /no such listener, only plaintext, controller, mutual/],
    [SECURED, 'listener.name.ssl.ssl.client.auth=required', /no such listener/],
    [SECURED, 'listener.name.ssl.client.auth=required', /no such listener/],
    [SECURED, 'listener.name.sasl.ssl.ssl.client.auth=required', /SASL__SSL in an environment variable/],
    [SECURED, 'listener.name.plaintext.ssl.client.auth=required', /PLAINTEXT does not use TLS/],
    [SECURED, 'listener.name.controller.plain.sasl.jaas.config=x', /CONTROLLER does not use SASL/],
    [SECURED, 'listener.name.sasl_ssl.scram.sha.512.sasl.jaas.config=x', /the mechanism must be one of/],
    [SECURED, 'listener.name.sasl_ssl.plain.sasl.enabled.mechanisms=PLAIN', /mean listener.name.sasl_ssl.sasl.enabled/],
    [CONTROLLER, 'listener.name.controler.plain.sasl.jaas.config=x', /no such listener/],
    [SECURED, 'ssl.client.auth=required', /Set listener.name.sasl_ssl.ssl.client.auth to required, or to none/],
    [SECURED, 'ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/', /no listener asks for a client certificate/],
    [SECURED, `${MAP}=${SECURED[MAP]},MUTUAL:PLAINTEXT`, /MUTUAL is both SSL and PLAINTEXT/],
    [OPEN, 'super.users=User:admin', /no authorizer/],
    [OPEN, 'super.users=User:admin\nauthorizer.class.name=', /no authorizer/],
    [OPEN, 'allow.everyone.if.no.acl.found=false', /no authorizer/],
    [OPEN, `broker.rack=aauthorizer.class.name=${STANDARD_AUTHORIZER}`, /its value contains authorizer.class.name/],
    [OPEN, 'ssl.keystore.location=node.jks', /no listener uses TLS/],
    [OPEN, 'ssl.client.auth=required', /no listener uses TLS/],
    [OPEN, 'security.protocol=SSL', /no listener uses TLS/],
    [OPEN, 'sasl.enabled.mechanisms=PLAIN', /no listener uses SASL/],
    [OPEN, 'sasl.jaas.config=x', /no listener uses SASL/],
    [OPEN, 'sasl.oauthbearer.jwks.endpoint.url=https://login.invalid', /no listener uses SASL/],
    [OPEN, 'connections.max.reauth.ms=60000', /no listener uses SASL/],
    [OPEN, 'listener.name.sasl_plaintext.plain.sasl.jaas.config=x', /no such listener/],
  ]
  for (const [base, lines, expected] of cases) assert.match(refusalOf(base, lines), expected, lines)
})

test("the lines of Kafka's and Confluent's files that open nothing do not stop the start", () => {
  const anywhere = [
    'confluent.metrics.reporter.sasl.jaas.config=x',
    'confluent.metrics.reporter.security.protocol=SASL_SSL',
    'confluent.metadata.server.ssl.client.authentication=REQUIRED',
    'confluent.authorizer.access.rule.providers=ZK_ACL',
    'confluent.http.server.listeners=http://:8090',
    'kafka.rest.client.security.protocol=SSL',
    'kafka.rest.oauthbearer.expected.issuer=x',
    'zookeeper.ssl.client.enable=true',
    'zookeeper.ssl.keystore.location=x',
    'zookeeper.set.acl=true',
    'producer.ssl.keystore.location=x',
    'client.ssl.truststore.location=x',
    'sasl.kerberos.service.name=kafka',
    'sasl.kerberos.servicename=kafka',
    'ssl.keystore.filename=x',
    'ssl.key.credentials=x',
    'ssl.truststore.credentials=x',
    'ssl.truststore.location=x',
    'ssl.endpoint.identification.algorithm=',
    'ssl.port=tcp://10.0.0.1:9093',
    'keystore.password=x',
    'allow.plaintext.listener=yes',
    'allow.everyone.if.no.acl.found=true',
    'security.protocol=PLAINTEXT',
    'advertised.listener=x',
    'advertised.host.name=x',
    'inter.broker.protocol.version=3.5',
    'delegation.token.master.key=x',
    'connection.max.idle.ms=1',
    'log.retension.ms=1',
    'http.port=1',
    'listener.name.nosuch.max.connections=1',
    'listener.name.plaintext.ssl.client.auth=none',
    'listener.name.sasl_ssl.gssapi.sasl.jaas.config=x',
    'super.users=User:admin\nallow.acls.without.authorizer=true',
    `authorizer.class.name=${STANDARD_AUTHORIZER}\nauthoriser.class.name=${STANDARD_AUTHORIZER}`,
  ]
  const withProtocols = [
    'security.protocol=SASL_SSL',
    'sasl.mechanism=PLAIN',
    'sasl.jaas.config=x',
    'ssl.keystore.location=x',
    'ssl.client.auth=requested',
    'ssl.client.auth=required\nlistener.name.sasl_ssl.ssl.client.auth=none',
    'listener.name.elsewhere.ssl.client.auth=required',
    'listener.name.mutual.ssl.client.auth=required',
    'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=x',
    'listener.name.sasl_ssl.oauthbearer.sasl.oauthbearer.expected.issuer=x',
    'listener.name.sasl_ssl.plain.connections.max.reauth.ms=1000',
  ]
  const onlyTls = { ...OPEN, [MAP]: 'PLAINTEXT:SSL,CONTROLLER:SSL' }
  assert.equal(refusalOf(onlyTls, 'ssl.enabled.mechanisms=PLAIN,SSL'), '')
  for (const lines of anywhere) assert.equal(refusalOf(OPEN, lines), '', lines)
  for (const lines of [...anywhere, ...withProtocols]) {
    for (const base of [SECURED, CONTROLLER]) assert.equal(refusalOf(base, lines), '', lines)
  }
})

test('a file that writes down every default starts', () => {
  const defaults = Object.entries(brokerOptions).filter(([name, { defaultText }]) => {
    return defaultText !== null && !(name in OPEN) && name !== 'broker.id'
  })
  assert.equal(refusalOf(OPEN, defaults.map(([name, { defaultText }]) => `${name}=${defaultText}`).join('\n')), '')
})

test('a listener whose name promises protection does not become PLAINTEXT by default', () => {
  const starts = (name: string, more: Options = {}) =>
    loadConfig(undefined, { override: { listeners: `${name}://localhost:9092`, ...more } }).ok
  for (const name of ['SSL_OUTSIDE', 'TLS', 'SASL', 'SECURE']) assert.equal(starts(name), false, name)
  for (const name of ['OUTSIDE', 'INSECURE', 'NO_TLS']) assert.equal(starts(name), true, name)
  assert.equal(starts('TLS', { [MAP]: 'TLS:PLAINTEXT,CONTROLLER:PLAINTEXT' }), true, 'as behind a proxy')
})

test('a later line may add a protection, but not take one back', context => {
  const file = join(scratchFolder(context), 'server.properties')
  const linesOf = (name: string, ...values: string[]): string => {
    const lines = [...Object.entries({ ...SECURED, 'log.dirs': '/data' }), ...values.map(value => [name, value])]
    writeFileSync(file, lines.map(line => line.join('=')).join('\n'))
    const loaded = loadConfig(file, { override: {} })
    return loaded.ok ? '' : loaded.lines.join()
  }
  for (const [name, open, closed] of [
    ['authorizer.class.name', '', STANDARD_AUTHORIZER],
    ['listener.name.mutual.ssl.client.auth', 'requested', 'required'],
    ['http.token', '', 'secret'],
  ] as const) {
    assert.match(linesOf(name, closed, open), /takes back the protection of line/, name)
    assert.equal(linesOf(name, open, closed), '', name)
  }
  assert.match(linesOf('listeners', OPEN.listeners!), /takes back/)
  assert.match(linesOf(MAP, SECURED[MAP]!.replace('MUTUAL:SSL', 'MUTUAL:PLAINTEXT')), /takes back/)
})

test('the image refuses a security variable that it would not read', () => {
  const linesOf = (environment: Options): string => {
    const options = readImageOptions(environment, [], { read: () => null })
    return options.ok ? '' : options.lines.join()
  }
  for (const prefix of ['', 'KAFKA_CFG_', 'KAKFA_', 'kafka_', 'OTTLA_']) {
    const variable = { [`${prefix}AUTHORIZER_CLASS_NAME`]: STANDARD_AUTHORIZER }
    assert.match(linesOf(variable), /rename it to KAFKA_AUTHORIZER_CLASS_NAME$/, prefix)
    assert.equal(linesOf({ ...variable, KAFKA_AUTHORIZER_CLASS_NAME: STANDARD_AUTHORIZER }), '', prefix)
  }
  assert.match(linesOf({ KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'OUTSIDE:SASL_SSL' }), /rename it/)
  assert.equal(linesOf({ SCHEMA_REGISTRY_SSL_CLIENT_AUTH: 'true', KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092' }), '')
})

test('startBroker refuses the same configs', async () => {
  const options = { 'authoriser.class.name': STANDARD_AUTHORIZER }
  await assert.rejects(startBroker({ options }), /Did you mean authorizer\.class\.name\?/)
})

test('a dynamic change that would protect nothing is refused', async () => {
  await using kafka = await startBroker()
  const { run, ok } = commandsFor(kafka)
  for (const [change, expected] of [
    ['--cluster authoriser.class.name=x', /Did you mean authorizer\.class\.name\?/],
    ['--cluster allow.everyone.if.no.acl.found=false', /takes effect only at start/],
    ['--broker 1 ssl.client.auth=required', /no listener uses TLS/],
    ['--broker 1 listener.name.nosuch.ssl.client.auth=required', /no such listener/],
  ] as const) {
    const { status, stderr } = await run(`configs set ${change}`)
    assert.match(stderr, expected)
    assert.notEqual(status, 0, change)
  }
  await ok('configs set --broker 1 some.plugin.ssl.keystore.location=x')
})

const { [MAP]: _, ...BARE_CONTROLLER } = CONTROLLER
const KAFKAS_MAP = `${MAP}=CONTROLLER:PLAINTEXT,${brokerOptions[MAP].defaultText}`

test('a dedicated controller refuses TLS and SASL configs if its file shows no listener for them', () => {
  for (const map of ['broker.rack=a', KAFKAS_MAP]) {
    const of = (line: string) => refusalOf(BARE_CONTROLLER, `${map}\n${line}`)
    assert.match(of('ssl.client.auth=required'), /no listener uses TLS \(CONTROLLER is PLAINTEXT\)/)
    assert.match(of('sasl.mechanism.controller.protocol=PLAIN'), /no listener uses SASL/)
    assert.match(of('listener.name.ssl.ssl.client.auth=required'), /no such listener/)
  }
  assert.match(refusalOf(BARE_CONTROLLER, 'security.inter.broker.protocol=SSL\nssl.keystore.location=x'), /uses TLS/)
})

test('a dedicated controller starts with the file of its brokers', () => {
  const secured = 'ssl.keystore.location=x\nlistener.name.sasl_ssl.plain.sasl.jaas.config=x'
  for (const map of [
    `${MAP}=CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL`,
    `${KAFKAS_MAP},CLIENT:SASL_SSL`,
    `${KAFKAS_MAP}\ninter.broker.listener.name=SASL_SSL`,
  ]) {
    assert.equal(refusalOf(BARE_CONTROLLER, `${map}\n${secured}`), '', map)
  }
})

const superUsersRefusal = (users: string) =>
  refusalOf(OPEN, `authorizer.class.name=${STANDARD_AUTHORIZER}\nsuper.users=${users}`)

test('a super user that matches nobody stops the start', () => {
  for (const users of ['User:a,User:b', 'User:a User:b', 'User:CN=a,O=b, user:c', 'User:a,b', 'User:a,'])
    assert.match(superUsersRefusal(users), /with semicolons/, users)
  for (const users of ['user:a', 'USER:a', 'Users:a', 'User: a', 'User :a', 'User:User:a', 'User:b;user:a'])
    assert.match(superUsersRefusal(users), /write User:a$/, users)
  for (const users of ['"User:a"', "'User:a;User:b'", 'User:"CN=a"', '[User:a]', 'User:*', 'User:a # owner'])
    assert.match(superUsersRefusal(users), /matches nobody/, users)
})

test('distinguished names and other principal types may be super users', () => {
  const users = ["User:CN=Jo O'Neil, OU=Power User,O=a\\, b", 'User:CN=a:b', 'User:Doe, Jo', 'Group:ops', 'User:a@b.c']
  assert.equal(superUsersRefusal(`${users.join('; ')};`), '')
})

test('startBroker refuses an unknown argument that asks for security', async () => {
  const cases: readonly (readonly [object, string])[] = [
    [{ user: { a: 'b' } }, 'users'],
    [{ sasl: { mechanism: 'plain' } }, 'users'],
    [{ TLS: true }, 'tls'],
    [{ ssl: true }, 'tls'],
    [{ enableTls: true }, 'tls'],
    [{ acl: [] }, 'acls'],
    [{ superusers: ['a'] }, 'superUsers'],
    [{ security: { tls: true } }, 'tls, users and acls'],
    [{ tls: true, 'ssl.client.auth': 'required' }, "options: { 'ssl.client.auth'"],
    [{ config: { 'authorizer.class.name': STANDARD_AUTHORIZER } }, "options: { 'authorizer.class.name'"],
    [{ options: { tls: true } }, 'beside options'],
  ]
  for (const [given, meant] of cases) {
    const started = startBroker(given).then(kafka => kafka.close())
    await assert.rejects(started, error => error instanceof TypeError && error.message.includes(meant), meant)
  }
})

test("a client's arguments beside the right ones do not stop startBroker", async () => {
  const shared = { users: { a: 'b' }, sasl: { username: 'a' }, ssl: false, ttl: 1, url: 'x', redis: { tls: true } }
  await (await startBroker(shared)).close()
})

test("an open broker refuses configs that check clients, even if its controllers' listener has their protocol", () => {
  const broker = {
    ...OPEN,
    'process.roles': 'broker',
    'node.id': '2',
    listeners: 'PLAINTEXT://a.example:9092',
    [MAP]: 'PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL',
  }
  assert.match(refusalOf(broker, 'ssl.client.auth=required'), /no listener uses TLS.*listener\.name\.controller\./)
  assert.match(refusalOf(broker, 'sasl.enabled.mechanisms=PLAIN'), /no listener uses SASL/)
  const toControllers = 'ssl.keystore.location=x\nsasl.mechanism.controller.protocol=PLAIN'
  assert.equal(refusalOf(broker, `${toControllers}\nlistener.name.controller.ssl.client.auth=required`), '')
  const closed = { ...broker, [MAP]: 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SSL' }
  assert.equal(refusalOf(closed, 'ssl.client.auth=required'), '', 'a file that is shared with the controllers')
})

test('a node whose clients all need a certificate may share the SASL configs of other nodes', () => {
  const shared = 'ssl.client.auth=required\nsasl.enabled.mechanisms=PLAIN'
  assert.equal(refusalOf(OPEN, `${MAP}=PLAINTEXT:SSL,CONTROLLER:SSL,EXT:SASL_SSL\n${shared}`), '')
  assert.equal(refusalOf(CONTROLLER, `${MAP}=CONTROLLER:SSL\n${shared}`), '')
  assert.match(refusalOf(OPEN, `${MAP}=PLAINTEXT:SSL,CONTROLLER:SSL\n${shared}`), /no listener uses SASL/)
})

test('a security config that the registry or the console lacks stops the start if that server is on', () => {
  const serving = { ...OPEN, 'registry.listener': '8081', 'console.listener': '8080' }
  const names = ['registry.ssl.client.auth', 'registry.token', 'registry.authentication.method', 'console.password']
  for (const name of [...names, 'authentication.method']) {
    assert.match(refusalOf(serving, `${name}=x`), /protect nothing/, name)
    assert.equal(refusalOf(OPEN, `${name}=x`), '', name)
  }
  assert.equal(refusalOf(serving, 'registry.url=x\nregistry.ssl.truststore.location=x\nauthentication.method=NONE'), '')
})

test('a line from a shell script or a Compose file does not hide the authorizer', () => {
  assert.match(refusalOf(OPEN, 'export=KAFKA_AUTHORIZER_CLASS_NAME=a.B'), /its value contains AUTHORIZER_CLASS_NAME/)
})
