import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, type TestContext, test } from 'node:test'
import { freePort } from '../../../harness/ports.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { watchProcess } from '../../../support/system/watched-process.js'

type Variables = Readonly<Record<string, string | undefined>>

const main = resolve('dist/bundle/main.js')
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const cwd = scratchFolder({ after })
execFileSync(process.execPath, [main, 'certificates', '--out', cwd, '--node', 'node=localhost'])
writeFileSync(join(cwd, 'jaas.conf'), `KafkaServer { ${PLAIN} username="node" password="one" user_node="one"; };`)

/** Starts a node as a container does. Returns its variables and the address of its listener for clients. */
async function startNode(context: TestContext, changes: Variables, isBroker = true) {
  const [port, controller] = [await freePort(), await freePort()]
  const env = {
    KAFKA_NODE_ID: '1',
    KAFKA_HTTP_LISTENER: String(await freePort()),
    KAFKA_PROCESS_ROLES: isBroker ? 'broker,controller' : 'controller',
    KAFKA_LOG_DIRS: mkdtempSync(join(cwd, 'data-')),
    KAFKA_LISTENERS: `${isBroker ? `CLIENT://127.0.0.1:${port},` : ''}CONTROLLER://127.0.0.1:${controller}`,
    KAFKA_CONTROLLER_QUORUM_VOTERS: `1@localhost:${controller}`,
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'CLIENT',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:SASL_SSL,CONTROLLER:SASL_SSL',
    KAFKA_SSL_KEYSTORE_TYPE: 'PEM',
    KAFKA_SSL_KEYSTORE_LOCATION: 'node.pem',
    KAFKA_SSL_TRUSTSTORE_TYPE: 'PEM',
    KAFKA_SSL_TRUSTSTORE_LOCATION: 'ca.pem',
    KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN',
    KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: 'PLAIN',
    KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL: 'PLAIN',
    KAFKA_OPTS: '-Djava.security.auth.login.config=jaas.conf',
    ...changes,
  }
  // Variables also work as arguments.
  const child = spawn(
    process.execPath,
    [main, 'docker-start', ...Object.entries(env).flatMap(([name, value]) => (value ? `${name}=${value}` : []))],
    { cwd, env: {} },
  )
  await watchProcess(context, child).printed(/Kafka Server started/)
  return { env, address: `localhost:${port}` }
}

/** Returns 'healthy', or the message of a failed check. */
function health(env: Variables, ...args: string[]): string {
  const { status, stderr } = spawnSync(process.execPath, [main, 'health', ...args], { cwd, env, encoding: 'utf8' })
  return status === 0 ? 'healthy' : stderr
}

test('the check of a container uses the certificate and the login of its node', async context => {
  const { env } = await startNode(context, { KAFKA_LISTENER_NAME_CLIENT_SSL_CLIENT_AUTH: 'required' })
  assert.equal(health(env), 'healthy')
  const wrong = { KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG: `${PLAIN} username="node" password="two";` }
  assert.match(health({ ...env, ...wrong }), /cannot authenticate/)
  assert.match(
    health({
      ...env,
      KAFKA_NODE_ID: '2',
      KAFKA_CONTROLLER_QUORUM_VOTERS: env.KAFKA_CONTROLLER_QUORUM_VOTERS.replace('1@', '2@'),
    }),
    /broker 2 is not in the cluster/,
  )
})

test('a node and its check find the JAAS file in JAVA_TOOL_OPTIONS', async context => {
  const server = `KafkaServer { ${PLAIN} username="node" password="\${user.home}" user_node="\${user.home}"; };`
  writeFileSync(join(cwd, 'shared jaas.conf'), `Client { a.B required keyTab="\${unset}"; };\n${server}`)
  const variables = { KAFKA_OPTS: undefined, JAVA_TOOL_OPTIONS: '-Djava.security.auth.login.config="shared jaas.conf"' }
  assert.equal(health((await startNode(context, variables)).env), 'healthy')
})

test('a node that is only a controller is checked at its secured listener', async context => {
  assert.equal(health((await startNode(context, {}, false)).env), 'healthy')
})

test('a single node needs neither a trust store nor credentials of its own', async context => {
  const { env } = await startNode(context, {
    KAFKA_SSL_TRUSTSTORE_TYPE: undefined,
    KAFKA_SSL_TRUSTSTORE_LOCATION: undefined,
    KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG: `${PLAIN} user_alice="one";`,
  })
  assert.equal(health(env), 'healthy')
})

test('--command-config takes the settings of a Java client', async context => {
  const { address } = await startNode(context, {})
  const withFile = (...changes: string[]) => {
    const tls = ['security.protocol=SASL_SSL', 'ssl.truststore.type=PEM', 'ssl.truststore.location=ca.pem']
    const login = ['sasl.mechanism=PLAIN', `sasl.jaas.config=${PLAIN} username="node" password="one";`]
    writeFileSync(join(cwd, 'client'), `\ufeff${[...tls, ...login, ...changes].join('\r\n')}`)
    return health({}, address, '--command-config', 'client')
  }
  assert.equal(withFile(), 'healthy')
  assert.match(withFile(`sasl.jaas.config=${PLAIN} username="node" password="two";`), /Invalid username or password/)
  assert.match(withFile('security.protocol=TLS'), /client: security.protocol=TLS: allowed are/)
  assert.equal(
    withFile('ssl.key.password=top\\usecret'),
    'ottla: client: not a properties file; write a backslash as \\\\\n',
  )
  assert.match(health({}, address, '--command-config', 'missing'), /missing: ENOENT/)
  assert.match(health({}, address), /If the listener uses TLS or SASL, add --command-config/)
  assert.equal(withFile(`bootstrap.servers=${address}`), 'healthy')
  assert.equal(health({}, '--command-config', 'client'), 'healthy')
})
