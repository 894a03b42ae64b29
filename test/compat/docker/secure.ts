import assert from 'node:assert/strict'
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { logPath } from '../../harness/folders.js'
import { runOrThrow } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { projectDirectory } from '../broker.js'
import { createCertificates } from '../certificates.js'
import { jaas } from '../jaas.js'
import { kcat } from '../mixed/mixed-cluster.js'
import { assertComplete, createTopics, javaClient, tripOf } from '../security/clients.js'
import { JavaTools } from '../security/java-tools.js'
import { PREFIX } from '../security/plan.js'
import { withContainer } from './containers.js'
import type { Docker } from './daemon.js'

const SECRETS = { ADMIN_PASSWORD: 'secret-of-admin', NODE_PASSWORD: 'secret-of-node', TOKEN_SECRET: 'secret-of-tokens' }
const NODES = ['node-1', 'node-2', 'node-3']
/** Stands in for an address at which other machines reach this one. */
const OTHER_ADDRESS = '127.0.0.2'
const HEALTHY_MS_MAX = 120_000

/** Tests docker-compose.secure.yml, and the security variables of the apache/kafka image. The image must exist. */
export async function secureChecks(context: SuiteContext, docker: Docker): Promise<void> {
  const inFolder = (body: (docker: Docker, folder: string) => Promise<void>) => () =>
    body(docker, temporaryFolder(context, 'secrets'))
  await check(context, 'docker-compose.secure.yml: logins, ACLs, own keys, renewal and opening', inFolder(composed))
  await check(context, 'a container takes a key store, password files and a JAAS file', inFolder(imageVariables))
}

async function composed(docker: Docker, folder: string): Promise<void> {
  const project = ['-p', `ottla-secure-${process.pid}`, '-f', join(projectDirectory, 'docker-compose.secure.yml')]
  const env = { ...SECRETS, OTTLA_HOST_IP: '' }
  const compose = (...args: string[]) => docker.compose([...project, ...args], { env })
  const start = async () => {
    await compose('up', '-d', '--no-build')
    const ids = (await compose('ps', '-q', ...NODES)).trim().split('\n')
    const states = () => docker.docker(['inspect', '-f', '{{.State.Health.Status}}', ...ids])
    await eventually(async () => assert.equal(await states(), 'healthy\n'.repeat(3)), HEALTHY_MS_MAX, 1000)
  }
  try {
    await start()
    for (const node of NODES) {
      assert.equal(await compose('exec', '-T', node, 'ls', '-A', '/etc/kafka/secrets'), `ca.pem\n${node}.pem\n`)
    }
    const issuer = (await compose('ps', '--all', '-q', 'certificates')).trim()
    for (const file of ['ca.pem', 'app.pem'])
      await docker.docker(['cp', `${issuer}:/etc/kafka/secrets/${file}`, folder])
    await useCluster(folder, 'localhost:9192', 'localhost:9294')

    await compose('run', '--rm', '-T', 'certificates', '--renew')
    for (const node of NODES) {
      await eventually(async () => assert.match(await compose('logs', node), /reloaded the TLS stores/), 60_000, 1000)
    }

    // The client still has the CA and its certificate of the first start.
    env.OTTLA_HOST_IP = OTHER_ADDRESS
    await start()
    assert.match(await listBrokers(folder, `${OTHER_ADDRESS}:9194`), new RegExp(`broker 3 at ${OTHER_ADDRESS}:9394`))
    assert.doesNotMatch(await compose('logs'), /secret-of-/)
  } finally {
    writeFileSync(logPath('compose-secure'), await compose('logs', '--no-color').catch(String))
    await compose('down', '-v', '--remove-orphans')
  }
}

/** Connects with mTLS, and verifies that the node's certificate is for this address. */
function listBrokers(folder: string, address: string): Promise<string> {
  const settings = [
    'security.protocol=SSL',
    'ssl.endpoint.identification.algorithm=https',
    `ssl.ca.location=${join(folder, 'ca.pem')}`,
    `ssl.certificate.location=${join(folder, 'app.pem')}`,
    `ssl.key.location=${join(folder, 'app.pem')}`,
  ]
  return kcat(['-b', address, '-L', ...settings.flatMap(setting => ['-X', setting])])
}

/** Follows docs/operate/docker.md. `folder` contains ca.pem and app.pem. */
async function useCluster(folder: string, outside: string, mutual: string): Promise<void> {
  const ca = join(folder, 'ca.pem')
  const admin = { bootstrap: outside, ca, mechanism: 'PLAIN', user: 'admin', password: SECRETS.ADMIN_PASSWORD } as const
  const app = { ...admin, mechanism: 'SCRAM-SHA-512', user: 'app', password: 'secret-of-app' } as const
  const tools = new JavaTools()
  try {
    await tools.succeed(
      admin,
      `configs --alter --entity-type users --entity-name app --add-config SCRAM-SHA-512=[password=${app.password}]`,
    )
    await tools.succeed(
      admin,
      `acls --add --allow-principal User:app --producer --consumer --resource-pattern-type prefixed --topic ${PREFIX} --group ${PREFIX}`,
    )
    await tools.untilPrints(app, 'cluster cluster-id', /Cluster ID/)
    const token = { ...(await tools.createToken(app)), mechanism: app.mechanism }
    const trips = [app, token, { bootstrap: mutual, ca, certificate: join(folder, 'app') }].map(login => tripOf(login))
    await createTopics(tools, admin, trips)
    for (const [index, outcome] of (await javaClient(tools).run(trips)).entries())
      assertComplete(trips[index]!, outcome)
    await tools.fail(app, 'topics --create --topic other', /Authorization failed/)
    await tools.fail(
      { ...admin, user: 'node', password: SECRETS.NODE_PASSWORD },
      'topics --list',
      /Authentication failed/,
    )
  } finally {
    tools.end()
  }
}

async function imageVariables(docker: Docker, folder: string): Promise<void> {
  await createCertificates(folder, ['node'], [])
  const run = (command: string, args: string) => runOrThrow(command, args.split(' '), { cwd: folder })
  await run('openssl', 'pkcs12 -export -in node.pem -out node.p12 -passout pass:secret')
  await run('keytool', '-importcert -noprompt -file ca.pem -keystore trust.jks -storetype JKS -storepass secret')
  writeFileSync(join(folder, 'password'), 'secret\n')
  writeFileSync(
    join(folder, 'jaas.conf'),
    `KafkaServer {\n  ${jaas('PLAIN', { username: 'node', password: 'secret', user_node: 'secret' })}\n};\n`,
  )
  // Let the user of the container read the files.
  chmodSync(folder, 0o755)
  chmodSync(join(folder, 'node.p12'), 0o644)
  const variables = [
    'NODE_ID=1',
    'PROCESS_ROLES=broker,controller',
    'CONTROLLER_QUORUM_VOTERS=1@localhost:9093',
    'CONTROLLER_LISTENER_NAMES=CONTROLLER',
    'LISTENERS=SASL_SSL://:9092,CONTROLLER://localhost:9093',
    'ADVERTISED_LISTENERS=SASL_SSL://localhost:9092',
    'LISTENER_SECURITY_PROTOCOL_MAP=SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT',
    'INTER_BROKER_LISTENER_NAME=SASL_SSL',
    'SASL_ENABLED_MECHANISMS=PLAIN',
    'SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN',
    'OPTS=-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf',
    'SSL_KEYSTORE_FILENAME=node.p12',
    'SSL_TRUSTSTORE_FILENAME=trust.jks',
    'SSL_CLIENT_AUTH=required',
    'LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH=required',
    ...['KEY', 'KEYSTORE', 'TRUSTSTORE'].map(name => `SSL_${name}_CREDENTIALS=password`),
  ]
  const flags = ['--volume', `${folder}:/etc/kafka/secrets:ro`, ...variables.flatMap(one => ['--env', `KAFKA_${one}`])]
  await withContainer(docker, flags, [], async name => {
    await eventually(() => docker.docker(['exec', name, 'ottla', 'health']), HEALTHY_MS_MAX, 500)
    const plaintext = await docker.tryDocker(['exec', name, 'ottla', 'health', 'localhost:9092'])
    assert.equal(plaintext.code, 1, 'the listener refuses plaintext')
  })
}
