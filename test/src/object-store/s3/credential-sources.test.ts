import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseIni, readProfile } from '#src/object-store/s3/aws-profile.js'
import { CredentialCache } from '#src/object-store/s3/credential-cache.js'
import { findCredentials } from '#src/object-store/s3/credential-sources.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { answerError } from '../../../support/stores/mock-s3.js'
import { failsAs } from '../../../support/stores/store-contract.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { KEY, mockBucket, signerOf } from './support.js'

const jsonKey = (id: string): string =>
  JSON.stringify({ AccessKeyId: id, SecretAccessKey: 's', Token: 'token', Expiration: '2999-01-01T00:00:00Z' })

const stsKey = (action: string, id: string): string =>
  `<R><${action}Result><Credentials><AccessKeyId>${id}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>` +
  `</Credentials></${action}Result></R>`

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
    [{ ...KEY, AWS_CA_BUNDLE: file('empty', '') }, /the file in AWS_CA_BUNDLE is empty/],
    [{ AWS_CONFIG_FILE: file('login', '[default]\nlogin_session = s') }, /login_session in an AWS profile is not/],
    [{ AWS_CONFIG_FILE: file('sso', '[default]\nsso_session = s') }, /needs the section \[sso-session s\]/],
    [{ AWS_CONFIG_FILE: file('half', '[default]\naws_secret_access_key = s') }, /a part of the key is missing/],
    [{ AWS_CONFIG_FILE: file('two', '[default]\nrole_arn=r\nsource_profile=a\ncredential_source=b') }, /have both/],
    [{ AWS_WEB_IDENTITY_TOKEN_FILE: file('empty', ''), AWS_ROLE_ARN: 'r' }, /identity token is empty/],
  ] as const
  for (const [variables, message] of cases) await failsAs(open({ variables }).get('k', 99), 'refused', message)
  assert.equal(mock.requests.length, 0)
})

test('no text makes the parser of profiles throw', () => {
  const random = new SeededRandom(testSeed())
  const pieces = [...'a \n\r[]=:#"é', 'credential_process']
  for (let round = 0; round < 500; round++) {
    const text = Array.from({ length: 30 }, () => random.pick(pieces)).join('')
    assert.doesNotThrow(() => parseIni(text), `seed ${random.seed}`)
  }
})

test('a credential_process gives the key, also for a role, and its failures quote nothing', async context => {
  const { mock, open, file } = await mockBucket(context)
  mock.intercept = ({ method }, answer) => method === 'POST' && answer.end(stsKey('AssumeRole', 'role')) !== undefined
  const get = (script: string, profile = 'default', limits = {}) => {
    const command = `credential_process = "${process.execPath}" "${file('a b.cjs', script)}"\n  --key=hunter2`
    const config = file('config', `[default]\n${command}\n[profile role]\nrole_arn=r\nsource_profile=default`)
    const variables = { AWS_CONFIG_FILE: config, AWS_CONTAINER_CREDENTIALS_FULL_URI: mock.endpoint }
    return open({ variables, location: { profile }, limits: { attemptsMax: 1, ...limits } }).get('k', 99)
  }
  const key = `{ Version: 1, AccessKeyId: process.argv[2].slice(2, 5), SecretAccessKey: 's', SessionToken: 't' }`
  await get(`console.log(JSON.stringify(${key}))`)
  await get(`console.log(JSON.stringify(${key}))`, 'role')
  await failsAs(get('console.error("hunter2"); process.exit(3)'), 'refused', /^(?!.*hunter2).*failed \(3\); run it/s)
  await failsAs(get('console.log("{hunter2")'), 'refused', /^(?!.*hunter2).*is not JSON$/s)
  await failsAs(get('setInterval(() => {}, 9)', 'default', { idleMs: 50 }), 'unavailable', /not end within 50 ms$/)
  assert.deepEqual(mock.requests.map(signerOf), ['key us-east-1', 'key us-east-1', 'role us-east-1'])
  assert.equal(mock.requests[0]!.headers['x-amz-security-token'], 't')
})

test('a # in the arguments of a credential_process is no comment', () => {
  const { settings } = parseIni('[default]\ncredential_process = helper "a #b"').get('default')!
  assert.equal(settings.get('credential_process'), 'helper "a #b"')
})

test('a profile that is not UTF-8 is read or refused, but never skipped', async context => {
  const HOME = scratchFolder(context)
  mkdirSync(join(HOME, '.aws'))
  const read = (text: string, encoding: BufferEncoding) => {
    writeFileSync(join(HOME, '.aws', 'config'), text, encoding)
    return readProfile(undefined, { HOME })
  }
  const profile = await read('# Jürgen\n[default]\nregion=r\n[profile other]\nx=ü', 'latin1')
  assert.deepEqual([...profile], [['region', 'r']])
  await assert.rejects(read('[default]\nrole_arn=ü', 'latin1'), /config:2: .* in UTF-8$/)
  await assert.rejects(read('\ufeff[default]\nregion=r', 'utf16le'), /config is not UTF-8 text; save it as UTF-8$/)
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
    answer.end(stsKey(form.get('Action')!, `${form.get('RoleArn')}-${form.get('WebIdentityToken')}`))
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

test('a passing error of STS is repeated with the current token, and a lasting one keeps its kind', async context => {
  const { mock, open, file } = await mockBucket(context)
  for (const [code, kind, attempts] of [
    ['InvalidIdentityToken', 'refused', 3],
    ['IDPCommunicationError', 'unavailable', 3],
    ['Throttling', 'unavailable', 3],
    ['RequestLimitExceeded', 'unavailable', 3],
    ['AccessDenied', 'refused', 1],
  ] as const) {
    const store = open({ variables: { AWS_WEB_IDENTITY_TOKEN_FILE: file('token', 'first'), AWS_ROLE_ARN: 'r' } })
    let nextToken = 'first'
    mock.intercept = ({ method, body }, answer) => {
      if (method !== 'POST') return false
      file('token', nextToken)
      if (body.includes('=first')) return answerError(answer, 400, code)
      return answer.end(stsKey('AssumeRoleWithWebIdentity', 'role')) !== undefined
    }
    await failsAs(store.get('k', 99), kind, new RegExp(code))
    assert.equal(mock.requests.splice(0).length, attempts, code)
    if (attempts === 1) continue
    nextToken = 'second'
    await store.get('k', 99)
    assert.deepEqual(mock.requests.splice(0).map(signerOf), ['', '', 'role us-east-1'], code)
  }
})

test('a role is assumed although our clock is wrong', async context => {
  const { mock, open, file } = await mockBucket(context)
  mock.intercept = ({ method, headers }, answer) => {
    if (method !== 'POST') return false
    answer.setHeader('date', 'Tue, 01 Jun 2010 12:00:00 GMT')
    if (!String(headers['x-amz-date']).startsWith('20100601')) return answerError(answer, 403, 'SignatureDoesNotMatch')
    return answer.end(stsKey('AssumeRole', 'role')) !== undefined
  }
  const config = '[default]\nrole_arn=r\nsource_profile=default\naws_access_key_id=own\naws_secret_access_key=s'
  await open({ variables: { AWS_CONFIG_FILE: file('config', config) } }).get('k', 99)
  assert.deepEqual(mock.requests.map(signerOf), ['own us-east-1', 'own us-east-1', 'role us-east-1'])
})

test('the service of a container or instance is asked again after any error or half an answer', async context => {
  const { mock, open } = await mockBucket(context)
  const variables = { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${mock.endpoint}/role` }
  for (const credentials of [undefined, 'instance'] as const) {
    for (const status of [400, 401, 404, 200]) {
      let calls = 0
      mock.intercept = ({ path }, answer) => {
        if (path.startsWith('/records')) return false
        if (!path.endsWith('/role')) answer.end('role')
        else if (calls++ === 0) answer.writeHead(status).end('{"Access')
        else answer.end(jsonKey('id'))
        return true
      }
      await open({ variables, location: { credentials } }).get('k', 99)
      assert.equal(calls, 2)
    }
  }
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
      client: { send, idleMs: 1000 },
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
