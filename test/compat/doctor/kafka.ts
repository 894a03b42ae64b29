import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startBroker } from '#src/index.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { createTopic, diagnose, expectFindings, login, type Properties, trusting } from '../../src/cli/doctor/setups.js'
import { eventually } from '../../support/wait.js'
import { startKafka } from '../broker.js'

const PROTOCOLS = {
  PLAINTEXT: 'PLAINTEXT',
  CONTROLLER: 'PLAINTEXT',
  LOGIN: 'SASL_SSL',
  MUTUAL: 'SSL',
  NAMED: 'PLAINTEXT',
  ELSEWHERE: 'PLAINTEXT',
}
type Listeners = Record<keyof typeof PROTOCOLS, string>

/** One node has a listener for each setup, because Kafka starts slowly. */
export async function kafkaChecks(context: SuiteContext): Promise<void> {
  const folder = temporaryFolder(context, 'doctor')
  const other = await startBroker()
  context.defer(() => other.close())
  const lifetime = { now: Date.now(), days: 9 }
  const authority = CertificateAuthority.create(lifetime)
  const { key, chain } = authority.issue({ name: 'node', hosts: ['localhost'], ...lifetime })
  writeFileSync(join(folder, 'node.pem'), key + chain)
  writeFileSync(join(folder, 'ca.pem'), authority.certificate)
  const port = await freePort(2)
  const at = { PLAINTEXT: `localhost:${port}`, CONTROLLER: `localhost:${port + 1}` } as Listeners
  for (const name of ['LOGIN', 'MUTUAL', 'NAMED', 'ELSEWHERE'] as const) at[name] = `localhost:${await freePort()}`
  const list = (values: Listeners, between: string) =>
    Object.entries(values)
      .map(pair => pair.join(between))
      .join()
  const identity = { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': join(folder, 'node.pem') }
  const options = {
    ...identity,
    listeners: list(at, '://'),
    'advertised.listeners': list({ ...at, NAMED: 'kafka.invalid:9092', ELSEWHERE: other.bootstrapServers }, '://'),
    'listener.security.protocol.map': list(PROTOCOLS, ':'),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(folder, 'ca.pem'),
    'listener.name.mutual.ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.login.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="one";',
  }
  const kafka = await startKafka({ port, overrides: Object.entries(options).map(pair => pair.join('=')) })
  context.defer(kafka.stop)
  await checkListeners(context, at, trusting(authority.certificate), identity)
}

async function checkListeners(context: SuiteContext, at: Listeners, tls: Properties, identity: Properties) {
  await check(context, 'a healthy Kafka passes every check but that of integrity, which it lacks', () =>
    eventually(async () => {
      const report = await diagnose(at.PLAINTEXT)
      expectFindings(report)
      assert.deepEqual(
        report.checks.map(({ status }) => status),
        Array(16).fill('ok').with(4, 'skipped'),
      )
    }, 60_000),
  )
  const user = (password: string) => ({ ...tls, ...login(password), 'security.protocol': 'SASL_SSL' })
  const setups: readonly (readonly [string, string, Properties, ...string[]])[] = [
    ['the right login', at.LOGIN, user('one')],
    ['the right certificate', at.MUTUAL, { ...tls, ...identity }],
    ['a wrong password', at.LOGIN, user('two'), 'error login-failed'],
    ['no TLS', at.LOGIN, {}, 'error wrong-protocol'],
    ['no login', at.LOGIN, tls, 'error wrong-protocol'],
    ['TLS at a plaintext listener', at.PLAINTEXT, tls, 'error wrong-protocol'],
    ['a login at a plaintext listener', at.PLAINTEXT, login('one'), 'error wrong-protocol'],
    ['no client certificate', at.MUTUAL, tls, 'error client-certificate'],
    ['no trust store', at.MUTUAL, { 'security.protocol': 'SSL' }, 'error certificate-untrusted'],
    ['the port of the controller', at.CONTROLLER, {}, 'error controller-listener'],
    ['an advertised name that does not resolve', at.NAMED, {}, 'error advertised-unknown-host'],
    ['the advertised address of another cluster', at.ELSEWHERE, {}, 'error advertised-elsewhere'],
    ['a short session', at.PLAINTEXT, { 'session.timeout.ms': '1' }, 'error client-options'],
  ]
  for (const [name, address, properties, ...expected] of setups) {
    await check(context, name, async () => void expectFindings(await diagnose(address, properties), ...expected))
  }
  await check(context, 'a clock that is two hours ahead', async () => {
    expectFindings(await diagnose(at.PLAINTEXT, {}, { wallTime: () => Date.now() + 7_200_000 }), 'error clock')
  })
  await check(context, 'min.insync.replicas above the replication factor', async () => {
    await createTopic(at.PLAINTEXT, 'strict', [1], 2)
    await eventually(async () => expectFindings(await diagnose(at.PLAINTEXT), 'warning min-isr'))
  })
}
