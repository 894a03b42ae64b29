import assert from 'node:assert/strict'
import { createServer as createHttpServer } from 'node:http'
import { createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { after, test } from 'node:test'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { startBroker } from '#src/index.js'
import { saslPorts } from '#src/kafka-client/dial-security.js'
import { iamMechanism, signToken } from '#src/kafka-client/msk/login.js'
import { listenLocally } from '../../../harness/ports.js'
import { answerError } from '../../../support/stores/mock-s3.js'
import { testFolder } from '../../cli/admin/folder.js'
import { commandsFor, numbered } from '../../cli/admin/run.js'
import { mockBucket, mockNames } from '../../object-store/s3/support.js'
import { checkLogin, SECRET, serveIam, signatureOf } from './iam-gateway.js'

const { path, file } = testFolder()
const IAM = 'software.amazon.msk.auth.iam'
const NOW_MS = 1_800_000_000_000
const HOST = 'b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com'

async function listen(server: Server): Promise<string> {
  after(() => void server.close())
  return `127.0.0.1:${await listenLocally(server)}`
}

let nowMs = NOW_MS
let stsCalls = 0
/** The id of each new key tells who has asked for what. */
const sts = createHttpServer(async (request, response) => {
  stsCalls++
  const { headers } = request
  const body = await text(request)
  const [, key, scope, names, signature] = /=(.*?)\/(.*), SignedHeaders=(.*), Signature=(.*)/.exec(
    headers.authorization!,
  )!
  const lines = ['POST', '/', '', ...names!.split(';').map(name => `${name}:${headers[name]}`), '', names!]
  const { RoleArn, RoleSessionName, ExternalId = [] } = Object.fromEntries(new URLSearchParams(body))
  if (signature !== signatureOf(scope!, String(headers['x-amz-date']), lines, body)) response.statusCode = 403
  if (RoleArn === 'busy') response.statusCode = 503
  const fields = Object.entries({
    AccessKeyId: [key, RoleArn, RoleSessionName, ExternalId, scope!.split('/')[1]].flat().join(':'),
    SecretAccessKey: SECRET,
    SessionToken: 'a+b=',
    Expiration: new Date(nowMs + 3_600_000).toISOString(),
  }).map(([name, value]) => `<${name}>${value}</${name}>`)
  response.end(`<R><AssumeRoleResult><Credentials>${fields.join('')}</Credentials></AssumeRoleResult></R>`)
})
const VARIABLES = {
  AWS_ACCESS_KEY_ID: 'env',
  AWS_SECRET_ACCESS_KEY: SECRET,
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ENDPOINT_URL_STS: `http://${await listen(sts)}`,
  AWS_SHARED_CREDENTIALS_FILE: file('credentials', `[dev]\naws_access_key_id=dev\naws_secret_access_key=${SECRET}`),
  AWS_CONFIG_FILE: file(
    'config',
    [
      '[profile dev]\nregion=sa-east-1',
      '[profile chained]\nrole_arn=r\nsource_profile=dev\nexternal_id=x',
      '[profile sourced]\nrole_arn=r\ncredential_source=Environment',
      '[profile loop]\nrole_arn=r\nsource_profile=loop',
    ].join('\n'),
  ),
}

/** Makes the first message of a login. It does not connect to the host. */
function loginWith(jaas: string, more: Record<string, string> = {}, variables = {}) {
  const properties = new Map(Object.entries({ 'sasl.jaas.config': `${IAM}.IAMLoginModule required ${jaas};`, ...more }))
  const ports = saslPorts()
  const clock = { ...ports.clock, wallTime: () => nowMs }
  const mechanism = iamMechanism(properties, { ...ports, clock }, { ...VARIABLES, ...variables })
  return async (host = HOST) => checkLogin((await mechanism.begin(host).step(null))!)!
}

test('tokens are those of aws-msk-iam-sasl-signer-js 1.0.3, except for the user agent', async () => {
  for (const [region, sessionToken, signature] of [
    ['eu-west-1', undefined, '8af47a56f4ad5f01ebc27da08b832ca5513a2e8d7bb8cb40e984e2d436ac8bb7'],
    ['us-gov-west-1', 'a+b/c==', '3f2c97e2c57ad585540ab5ca40455d881256ad8c097da9b87bac92193c6e1a50'],
    ['cn-north-1', undefined, 'fbcd253ff7f77281b85d99cdc98c953b830ce0ed826dd3a373e747e2a3234d43'],
  ] as const) {
    const url =
      `https://kafka.${region}.amazonaws.com/?Action=kafka-cluster%3AConnect&User-Agent=ottla` +
      `&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=FAKEKEY%2F20270115%2F${region}%2Fkafka-cluster%2Faws4_request` +
      `&X-Amz-Date=20270115T080000Z&X-Amz-Expires=900${sessionToken ? '&X-Amz-Security-Token=a%2Bb%2Fc%3D%3D' : ''}` +
      `&X-Amz-Signature=${signature}&X-Amz-SignedHeaders=host`
    const token = await signToken({ accessKeyId: 'FAKEKEY', secretAccessKey: SECRET, sessionToken }, region, NOW_MS)
    assert.equal(token, Buffer.from(url).toString('base64url'))
  }
})

test('the region comes from the option, the host name, the variables or the AWS profile, in this order', async () => {
  const login = loginWith('awsProfileName=dev', {}, { AWS_REGION: 'us-east-2' })
  assert.equal((await loginWith('', { 'sasl.aws.region': 'ap-south-1' })()).region, 'ap-south-1')
  assert.equal((await login()).region, 'eu-west-1')
  assert.equal((await login('boot-x.c1.kafka-serverless.cn-north-1.amazonaws.com.cn')).region, 'cn-north-1')
  assert.equal((await login('b-1.x.c1.kafka.eusc-de-east-1.amazonaws.eu')).region, 'eusc-de-east-1')
  assert.equal((await loginWith('', {}, { AWS_REGION: 'fips-us-west-2' })('localhost')).region, 'us-west-2')
  assert.equal((await login('localhost')).region, 'us-east-2')
  assert.equal((await loginWith('awsProfileName=dev')('localhost')).region, 'sa-east-1')
  await assert.rejects(loginWith('')('localhost'), /no AWS region/)
})

test('the options of the login module choose the identity', async () => {
  for (const [jaas, key] of Object.entries({
    'awsDebugCreds=false': 'env',
    'awsProfileName="dev"': 'dev',
    'awsProfileName=chained': 'dev:r:ottla:x:eu-west-1',
    'awsProfileName=sourced': 'env:r:ottla:eu-west-1',
    'awsRoleArn=r awsRoleSessionName=s awsRoleExternalId=x awsStsRegion="us-west-2"': 'env:r:s:x:us-west-2',
    [`awsRoleArn=r awsRoleAccessKeyId=own awsRoleSecretAccessKey="${SECRET}" awsRoleSessionToken=t`]:
      'own:r:ottla:eu-west-1',
  }))
    assert.equal((await loginWith(jaas)()).key, key)
})

test('each login has a new token, and a role is assumed again when it has expired', async () => {
  const login = loginWith('awsRoleArn=r')
  stsCalls = 0
  for (const [minutes, time, calls] of [
    [0, '0800', 1],
    [20, '0820', 1],
    [180, '1100', 2],
  ] as const) {
    nowMs = NOW_MS + minutes * 60_000
    assert.deepEqual([(await login()).date, stsCalls], [`20270115T${time}00Z`, calls])
  }
  await assert.rejects(loginWith('awsRoleArn=busy awsMaxRetries="1" awsMaxBackOffTimeMs="1"')(), /from STS/)
  assert.equal(stsCalls, 4)
})

test('a login asks the STS of a services section, and repeats InvalidIdentityToken', async context => {
  mockNames(context)
  const { mock } = await mockBucket(context)
  mock.intercept = (_request, answer) => answerError(answer, 400, 'InvalidIdentityToken')
  const profile = `[profile pod]\nrole_arn=r\nweb_identity_token_file=${file('token', 'jwt')}\nservices=own`
  const config = file('services', `${profile}\n[services own]\nsts=\n endpoint_url=${mock.endpoint}`)
  const variables = { AWS_ENDPOINT_URL_STS: '', AWS_CONFIG_FILE: config }
  await assert.rejects(loginWith('awsProfileName=pod awsMaxRetries="1"', {}, variables)(), /InvalidIdentityToken/)
  assert.equal(mock.requests.length, 2)
})

test('settings that would have no effect are refused', async () => {
  for (const [jaas, message] of Object.entries({
    'awsDebugCreds=true': /awsDebugCreds is not supported/,
    'hunter=two': /: an option is not supported/,
    'awsRoleArn=""': /is empty/,
    'awsRoleSessionName=s': /needs awsRoleArn/,
    'awsRoleArn=r awsProfileName=dev': /has no effect/,
    'awsRoleArn=r awsRoleAccessKeyId=k': /needs both/,
  }))
    assert.throws(() => loginWith(jaas), message)
  assert.throws(() => loginWith('', { 'sasl.client.callback.handler.class': 'my.Handler' }), /Java class/)
  assert.throws(() => loginWith('', { 'sasl.aws.regoin': 'x' }), /Did you mean 'sasl.aws.region'/)
  await assert.rejects(loginWith('awsProfileName=loop')(), /source_profile that leads to credentials/)
  const noKey = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' }
  const local = { AWS_EC2_METADATA_SERVICE_ENDPOINT: VARIABLES.AWS_ENDPOINT_URL_STS }
  await assert.rejects(loginWith('', {}, { ...noKey, ...local })(), /set sasl.aws.credentials=instance/)
  await assert.rejects(loginWith('', { 'sasl.aws.credentials': 'instance' }, local)(), /AWS_EC2_METADATA_DISABLED/)
  const commandConfig = file('scram', 'sasl.mechanism=SCRAM-SHA-512')
  await assert.rejects(loadClientSettings({ mskIam: 'auto', commandConfig, timeout: 1 }), /cannot be used with/)
  await assert.rejects(loadClientSettings({ mskIam: '/backups', timeout: 1 }), /must name a region/)
  assert.notEqual((await loadClientSettings({ mskIam: 'auto', timeout: 1 })).security.tls, null)
})

test('commands log in and back up through a server that checks signatures and lets sessions expire', async context => {
  const { env } = process
  const others = Object.entries(env).filter(([name]) => !name.startsWith('AWS_'))
  process.env = { ...Object.fromEntries(others), ...VARIABLES, AWS_REGION: 'eu-west-1' }
  context.after(() => void (process.env = env))
  let repeats = 0
  const address: string = await listen(
    createServer(socket => serveIam(socket, kafka.port, isRepeated => (repeats += +isRepeated))),
  )
  await using kafka = await startBroker({ options: { 'advertised.listeners': `PLAINTEXT://${address}` } })
  const { ok, fails } = commandsFor({ bootstrapServers: address }, { OTTLA_CONFIG_DIR: join(path, 'profiles') })
  const config = (name: string, ...lines: string[]) =>
    `--command-config ${file(name, ['security.protocol = SASL_PLAINTEXT', ...lines].join('\n'))}`
  const native = config(
    'native',
    'sasl.mechanism = AWS_MSK_IAM',
    `sasl.jaas.config = ${IAM}.IAMLoginModule required;`,
    `sasl.client.callback.handler.class = shadedmskiam.${IAM}.IAMClientCallbackHandler`,
  )
  const bearer = config(
    'bearer',
    'sasl.mechanism=OAUTHBEARER',
    'sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required awsProfileName="dev";',
    `sasl.login.callback.handler.class=${IAM}.IAMOAuthBearerLoginCallbackHandler`,
  )
  await ok(`topics create orders ${native}`)
  await ok(`produce orders ${bearer}`, { input: numbered(3) })
  await fails(`topics list ${native} --msk-iam us-east-1`, 3, /Access denied\n.*doctor .* --msk-iam us-east-1/)
  await ok(`profiles add msk --msk-iam eu-west-1 ${config('plain')}`)
  process.env.AWS_REGION = 'us-east-1'
  await ok(`backup ${join(path, 'backups')} --profile msk`)
  assert.match(await ok(`backup verify ${join(path, 'backups')} --against --profile msk`), /3 equal records/)
  assert.ok(repeats > 0)
  process.env.AWS_SECRET_ACCESS_KEY = 'wrong'
  await fails('topics list --profile msk', 3, /Access denied/)
})
