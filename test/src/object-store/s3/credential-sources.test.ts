import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CredentialCache } from '#src/object-store/s3/credential-cache.js'
import { findCredentials } from '#src/object-store/s3/credential-sources.js'
import { answerError } from '../../../support/stores/mock-s3.js'
import { failsAs } from '../../../support/stores/store-contract.js'
import { KEY, mockBucket, signerOf } from './support.js'

const jsonKey = (id: string): string =>
  JSON.stringify({ AccessKeyId: id, SecretAccessKey: 's', Token: 'token', Expiration: '2999-01-01T00:00:00Z' })

test('the URL comes before the variables, and those before the profile', async context => {
  const { mock, open, file } = await mockBucket(context)
  const files = {
    AWS_CONFIG_FILE: file(
      'config',
      '[default]\nregion = one\ns3 =\n  region = no\n[profile other] # note\r\nregion=two\n',
    ),
    AWS_SHARED_CREDENTIALS_FILE: file(
      'credentials',
      ['default', 'other'].map(name => `[${name}]\naws_access_key_id = ${name}\naws_secret_access_key = s\n`).join(''),
    ),
  }
  const all = { ...files, ...KEY, AWS_ACCESS_KEY_ID: 'id\n', AWS_REGION: 'three', AWS_SESSION_TOKEN: 'token' }
  await open({ variables: files }).get('k', 99)
  await open({ variables: { ...files, AWS_PROFILE: 'other' } }).get('k', 99)
  await open({ variables: all }).get('k', 99)
  await open({ variables: all, location: { profile: 'other', region: 'four' } }).get('k', 99)
  await open({ variables: all, location: { credentials: { accessKeyId: 'own', secretAccessKey: 's' } } }).get('k', 99)
  assert.deepEqual(mock.requests.map(signerOf), ['default one', 'other two', 'id three', 'other four', 'own three'])
  assert.deepEqual(
    mock.requests.map(({ headers }) => headers['x-amz-security-token']),
    [undefined, undefined, 'token', undefined, undefined],
  )
})

test('settings that cannot work are refused without a request, also to the instance metadata service', async context => {
  const { mock, open, file } = await mockBucket(context)
  const cases = [
    [{}, /there are no credentials/],
    [{ AWS_ACCESS_KEY_ID: 'id' }, /a part of the key is missing/],
    [{ ...KEY, AWS_SESSION_TOKEN: 'a\nb' }, /the key has invalid characters$/],
    [{ AWS_PROFILE: 'absent' }, /the profile absent is in neither/],
    [{ AWS_CONFIG_FILE: file('config', '[default]\nrole_arn = r\n') }, /role_arn in an AWS profile is not supported/],
    [{ AWS_WEB_IDENTITY_TOKEN_FILE: file('token', 't') }, /needs AWS_ROLE_ARN/],
    [{ ...KEY, AWS_ENDPOINT_URL_S3: 'localhost:9' }, /AWS_ENDPOINT_URL_S3 must be http/],
    [{ ...KEY, AWS_REGION: 'a/b' }, /AWS_REGION must be a name/],
    [{ ...KEY, AWS_CA_BUNDLE: `${file('x', '')}-absent` }, /cannot read the CA bundle/],
  ] as const
  for (const [variables, message] of cases) await failsAs(open({ variables }).get('k', 99), 'refused', message)
  assert.equal(mock.requests.length, 0)
})

test('a web identity is exchanged once, and again with the new file when its key has expired', async context => {
  const { mock, open, file } = await mockBucket(context)
  const store = open({ variables: { AWS_WEB_IDENTITY_TOKEN_FILE: file('token', 'first\n'), AWS_ROLE_ARN: 'arn:r' } })
  let expired = ''
  mock.intercept = (request, answer) => {
    if (request.method === 'GET') return signerOf(request) === expired && answerError(answer, 400, 'ExpiredToken')
    const form = new URLSearchParams(String(request.body))
    if (form.get('WebIdentityToken') === 'wrong')
      return answerError(answer, 400, 'InvalidIdentityToken', '<Message>wrong</Message>')
    const key = `<AccessKeyId>${form.get('RoleArn')}-${form.get('WebIdentityToken')}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>`
    const result = 'AssumeRoleWithWebIdentityResult'
    answer.end(`<Response><${result}><Credentials>${key}</Credentials></${result}></Response>`)
    return true
  }
  await Promise.all([store.get('k', 99), store.get('k', 99)])
  expired = 'arn:r-first us-east-1'
  file('token', 'second')
  await store.get('k', 99)
  assert.deepEqual(mock.requests.map(signerOf), ['', expired, expired, expired, '', 'arn:r-second us-east-1'])
  expired = 'arn:r-second us-east-1'
  await failsAs(store.get('k', 99), 'refused', /ExpiredToken/)
  file('token', 'wrong')
  await failsAs(store.get('k', 99), 'refused', /no credentials from STS: InvalidIdentityToken \(400\): \[hidden\]$/)
})

test('a container asks its service with the token of the pod, and repeats a request that has failed', async context => {
  const { mock, open, file } = await mockBucket(context)
  mock.intercept = ({ path, headers }, answer) => {
    if (path === '/v1') answer.writeHead(mock.requests.length === 1 ? 503 : 200).end(jsonKey(headers.authorization!))
    return path === '/v1'
  }
  const variables = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${mock.endpoint}/v1`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file('token', 'pod'),
  }
  await open({ variables }).get('k', 99)
  assert.deepEqual(mock.requests.map(signerOf), ['', '', 'pod us-east-1'])
})

test('the token of a container goes to no other host without TLS', async context => {
  const { file } = await mockBucket(context)
  const asked: string[] = []
  const send = async ({ url }: { readonly url: URL }) => {
    asked.push(url.href)
    return { status: 200, headers: {}, body: Buffer.from(jsonKey('id')) }
  }
  const files = { AWS_CONFIG_FILE: file('empty', ''), AWS_SHARED_CREDENTIALS_FILE: file('empty', '') }
  const find = (uri: string) =>
    findCredentials({
      location: { kind: 'bucket', bucket: 'b', prefix: '' },
      variables: { ...files, AWS_CONTAINER_CREDENTIALS_FULL_URI: uri },
      region: 'r',
      client: { send },
    })
  await assert.rejects(find('http://service.test/v1'), /must be an https URL, or a local http URL/)
  await find('https://service.test/v1')
  assert.deepEqual(asked, ['https://service.test/v1'])
})

test('the instance metadata service is asked if the URL says so, with a token', async context => {
  const { mock, open } = await mockBucket(context)
  const roles = '/latest/meta-data/iam/security-credentials/'
  const answers: Record<string, string> = {
    '/latest/api/token': 'ticket',
    [roles]: 'role\n',
    [`${roles}role`]: jsonKey('machine'),
  }
  mock.intercept = ({ path }, answer) => path in answers && answer.end(answers[path]) !== undefined
  const location = { credentials: 'instance' } as const
  await open({ location }).get('k', 99)
  assert.deepEqual(
    mock.requests.map(request => signerOf(request) || (request.headers['x-aws-ec2-metadata-token'] ?? request.method)),
    ['PUT', 'ticket', 'ticket', 'machine us-east-1'],
  )
  await failsAs(
    open({ location, variables: { AWS_EC2_METADATA_DISABLED: 'true' } }).get('k', 99),
    'refused',
    /DISABLED/,
  )
})

test('credentials are renewed before they expire, and stay in use while their source fails', async () => {
  let [time, calls, isDown] = [0, 0, false]
  const cache = new CredentialCache(
    async () => {
      calls++
      if (isDown) throw new Error('down')
      return { accessKeyId: `${calls}`, secretAccessKey: 's', expiresMs: time + 900_000 }
    },
    () => time,
  )
  const keyAt = async (at: number): Promise<string> => {
    time = at
    const { accessKeyId } = await cache.get()
    await new Promise(resolve => setImmediate(resolve))
    return `key ${accessKeyId} after ${calls} calls`
  }
  assert.equal(await keyAt(0), 'key 1 after 1 calls')
  assert.equal(await keyAt(599_999), 'key 1 after 1 calls')
  assert.equal(await keyAt(600_000), 'key 1 after 2 calls')
  isDown = true
  assert.equal(await keyAt(1_200_000), 'key 2 after 3 calls')
  assert.equal(await keyAt(1_200_001), 'key 2 after 3 calls')
  await assert.rejects(keyAt(1_500_000), /down/)
})
