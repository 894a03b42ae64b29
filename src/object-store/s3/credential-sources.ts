import { exec } from 'node:child_process'
import { AwsV4Signer } from 'aws4fetch'
import type { AccessKey } from '../../config/tiering/store-url.js'
import { dateOf, wallTime } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { resolveInstanceService, resolveSts } from './aws-endpoints.js'
import { type Profile, readProfile, type Variables } from './aws-profile.js'
import { type AwsLocation, readAwsSettings, readText } from './aws-settings.js'
import type { HttpAnswer, HttpClient } from './http-client.js'
import { asS3Error, errorOfAnswer, S3Error } from './s3-error.js'
import { parseXml, textAt } from './xml.js'

export interface AwsCredentials extends AccessKey {
  /** When the credentials expire, in ms since 1970. */
  readonly expiresMs?: Millis
}

export interface CredentialContext {
  readonly location: AwsLocation
  readonly variables: Variables
  readonly region: string
  readonly client: Pick<HttpClient, 'send' | 'idleMs'>
  /** For error messages: how the user enables the credentials of an EC2 instance. */
  readonly instanceAdvice?: string
}

export interface IamRole {
  readonly arn: string
  readonly session: string | undefined
  readonly externalId: string | undefined
}

const CONTAINER_SERVICE = 'http://169.254.170.2'
/** The only hosts that may get a container's token without TLS: loopback, and the ECS and EKS agents. */
const LOCAL_HOSTS = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\]|169\.254\.170\.(2|23)|\[fd00:ec2::23\])$/
const SSO_SETTINGS = ['sso_session', 'sso_start_url', 'sso_account_id', 'sso_role_name']
const CHAINED_ROLES_MAX = 5
/** We compensate for clock skew above this threshold. AWS rejects 15 minutes of skew, and some servers 5. */
const SKEW_MS: Millis = 240_000

/** Loads credentials from the first configured source. We never fall back, as that could change our identity. */
export async function findCredentials(context: CredentialContext): Promise<AwsCredentials> {
  const { location, variables } = context
  if (location.credentials === 'instance') return fromInstance(context)
  if (location.credentials !== undefined) return checked('the options', location.credentials)
  if (location.profile === undefined) {
    if (variables.AWS_ACCESS_KEY_ID || variables.AWS_SECRET_ACCESS_KEY) return fromVariables(variables)
    const tokenFile = variables.AWS_WEB_IDENTITY_TOKEN_FILE
    if (tokenFile) return fromWebIdentity(context, tokenFile, variables.AWS_ROLE_ARN, variables.AWS_ROLE_SESSION_NAME)
  }
  const found = await fromProfile(context, location.profile)
  if (found !== null) return found
  if (variables.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI || variables.AWS_CONTAINER_CREDENTIALS_FULL_URI) {
    return fromContainer(context)
  }
  throw new S3Error(
    'refused',
    'there are no credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; for the role of an ' +
      `EC2 instance, ${context.instanceAdvice ?? 'add credentials=instance to the URL'}`,
  )
}

function fromVariables(variables: Variables): AwsCredentials {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = variables
  const key = {
    accessKeyId,
    secretAccessKey,
    sessionToken: variables.AWS_SESSION_TOKEN || variables.AWS_SECURITY_TOKEN,
  }
  return checked('AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', key)
}

/** Loads a profile's credentials. If reached through source_profile, its access key overrides its role_arn. */
async function fromProfile(context: CredentialContext, name?: string, depth = 0): Promise<AwsCredentials | null> {
  const profile = await readProfile(name, context.variables)
  const tokenFile = profile.get('web_identity_token_file')
  if (tokenFile !== undefined) {
    return fromWebIdentity(context, tokenFile, profile.get('role_arn'), profile.get('role_session_name'))
  }
  const arn = profile.has('aws_access_key_id') && depth > 0 ? undefined : profile.get('role_arn')
  if (arn !== undefined) {
    expectUnset(profile, 'mfa_serial')
    const role = { arn, session: profile.get('role_session_name'), externalId: profile.get('external_id') }
    return assumeRole(context, await sourceOfRole(context, profile, depth), role)
  }
  if (profile.has('aws_access_key_id') || profile.has('aws_secret_access_key')) {
    return checked('the profile', {
      accessKeyId: profile.get('aws_access_key_id'),
      secretAccessKey: profile.get('aws_secret_access_key'),
      sessionToken: profile.get('aws_session_token') ?? profile.get('aws_security_token'),
    })
  }
  if (profile.has('credential_process')) return fromProcess(context, profile.get('credential_process')!)
  if (SSO_SETTINGS.some(setting => profile.has(setting))) {
    const { loadSsoCredentials } = await import('./sso.js')
    const profileName = name || context.variables.AWS_PROFILE || 'default'
    const key = await loadSsoCredentials(profileName, profile.get('sso_session'), context.client)
    return checked('the answer of AWS SSO', key, key.expiration?.toISOString())
  }
  expectUnset(profile, 'login_session')
  return null
}

function expectUnset(profile: Profile, setting: string): void {
  if (!profile.has(setting)) return
  const advice = 'set the variables that `aws configure export-credentials --format env` prints'
  throw new S3Error('refused', `${setting} in an AWS profile is not supported; ${advice}`)
}

/** Runs a profile's credential_process. Errors quote neither the command nor its output, which may have secrets. */
function fromProcess({ variables, client }: CredentialContext, command: string): Promise<AwsCredentials> {
  const source = 'the credential_process of the AWS profile'
  const options = { env: variables, timeout: client.idleMs, killSignal: 'SIGKILL', windowsHide: true } as const
  return new Promise<string>((resolve, reject) => {
    // The program replaces the shell, or the timeout would end only the shell. An agent that it leaves running would
    // keep a pipe for the error output open.
    exec(process.platform === 'win32' ? command : `exec 2>/dev/null ${command}`, options, (error, output) => {
      if (error === null) resolve(output)
      else if (error.killed) reject(new S3Error('unavailable', `${source} did not end within ${client.idleMs} ms`))
      else reject(new S3Error('refused', `${source} failed (${error.signal ?? error.code}); run it to see why`))
    }).stdin?.end()
  }).then(output => fromJson(source, output, 'SessionToken'))
}

async function sourceOfRole(context: CredentialContext, profile: Profile, depth: number): Promise<AwsCredentials> {
  const [name, source] = [profile.get('source_profile'), profile.get('credential_source')]
  if (name !== undefined && source !== undefined) {
    throw new S3Error('refused', 'an AWS profile cannot have both source_profile and credential_source')
  }
  if (name !== undefined && depth < CHAINED_ROLES_MAX) {
    const found = await fromProfile(context, name, depth + 1)
    if (found !== null) return found
  } else if (source === 'Environment') return fromVariables(context.variables)
  else if (source === 'EcsContainer') return fromContainer(context)
  else if (source === 'Ec2InstanceMetadata') return fromInstance(context)
  const needed = 'a credential_source, or a source_profile that leads to credentials'
  throw new S3Error('refused', `role_arn in an AWS profile is not supported without ${needed}`)
}

type Unsigned = Omit<ConstructorParameters<typeof AwsV4Signer>[0], keyof AccessKey>

/** Signs a request with AWS Signature Version 4, as of the wall time `timeMs`. */
export function signRequest(
  { accessKeyId, secretAccessKey, sessionToken }: AccessKey,
  timeMs: Millis,
  request: Unsigned,
) {
  const time = dateOf(timeMs).toISOString()
  const key = { accessKeyId, secretAccessKey, ...(sessionToken === undefined ? {} : { sessionToken }) }
  return new AwsV4Signer({ ...request, ...key, datetime: time.replace(/[:-]|\.\d+/g, '') }).sign()
}

/** Returns a server's time minus ours, from its Date header, or null if the offset `usedMs` is close enough. */
export function findClockOffset(date: string | undefined, usedMs: Millis): Millis | null {
  const offsetMs = dateOf(date ?? '').getTime() - wallTime()
  return Math.abs(offsetMs - usedMs) > SKEW_MS ? offsetMs : null
}

/** Assumes an IAM role. The session name is constant, so that re-authentication keeps the same principal. */
export async function assumeRole(
  context: CredentialContext,
  own: AwsCredentials,
  role: IamRole,
): Promise<AwsCredentials> {
  const { request, region } = await stsRequest(context, {
    Action: 'AssumeRole',
    RoleArn: role.arn,
    RoleSessionName: role.session || 'ottla',
    ...(role.externalId === undefined ? {} : { ExternalId: role.externalId }),
  })
  const unsigned = { ...request, url: request.url.href, body: request.body.toString(), service: 'sts', region }
  const send = async (clockOffsetMs: Millis) => {
    const { headers } = await signRequest(own, wallTime() + clockOffsetMs, unsigned)
    return context.client.send({ ...request, headers: Object.fromEntries(headers) })
  }
  const answer = send(0).then(first => {
    const offsetMs = first.status === 200 ? null : findClockOffset(first.headers.date, 0)
    return offsetMs === null ? first : send(offsetMs)
  })
  return fromStsAnswer(await readAnswer('STS', answer, own.sessionToken), 'AssumeRoleResult')
}

async function fromWebIdentity(
  context: CredentialContext,
  tokenFile: string,
  role: string | undefined,
  session: string | undefined,
): Promise<AwsCredentials> {
  if (!role) throw new S3Error('refused', 'a web identity needs AWS_ROLE_ARN, or role_arn in its profile')
  // Read the file each time, because the platform replaces the token before it expires.
  const token = (await readText(tokenFile, 'the web identity token')).trim()
  if (token === '') throw retriedRefusal('the file of the web identity token is empty')
  const { request } = await stsRequest(context, {
    Action: 'AssumeRoleWithWebIdentity',
    RoleArn: role,
    RoleSessionName: session || 'ottla',
    WebIdentityToken: token,
  })
  return fromStsAnswer(await readAnswer('STS', context.client.send(request), token), 'AssumeRoleWithWebIdentityResult')
}

async function stsRequest(context: CredentialContext, fields: Readonly<Record<string, string>>) {
  const { url, region } = resolveSts(await readAwsSettings(context.location, context.variables), context.region)
  const form = new URLSearchParams({ ...fields, Version: '2011-06-15' })
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  return { request: { method: 'POST', url: new URL(url), headers, body: Buffer.from(form.toString()) }, region }
}

function fromStsAnswer(text: string, result: string): AwsCredentials {
  const answer = parseXml(text)
  if (answer === null) throw retriedRefusal('the answer of STS is not complete XML')
  const field = (name: string): string => textAt(answer, result, 'Credentials', name)
  const key = { accessKeyId: field('AccessKeyId'), secretAccessKey: field('SecretAccessKey') }
  return checked('the answer of STS', { ...key, sessionToken: field('SessionToken') }, field('Expiration'))
}

async function fromContainer(context: CredentialContext): Promise<AwsCredentials> {
  const { variables } = context
  const path = variables.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI
  const address = path
    ? `${CONTAINER_SERVICE}/${path.replace(/^\//, '')}`
    : variables.AWS_CONTAINER_CREDENTIALS_FULL_URI!
  const url = URL.canParse(address) ? new URL(address) : null
  if (url === null || !(url.protocol === 'https:' || (url.protocol === 'http:' && LOCAL_HOSTS.test(url.hostname)))) {
    throw new S3Error('refused', 'AWS_CONTAINER_CREDENTIALS_FULL_URI must be an https URL, or a local http URL')
  }
  const file = variables.AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE
  const token = (
    file ? await readText(file, 'the container token') : variables.AWS_CONTAINER_AUTHORIZATION_TOKEN
  )?.trim()
  const source = 'the credential service of the container'
  const request = { method: 'GET', url, headers: token ? { authorization: token } : {}, isDirect: true }
  return fromJson(source, await readAnswer(source, context.client.send(request), token))
}

async function fromInstance(context: CredentialContext): Promise<AwsCredentials> {
  const settings = await readAwsSettings(context.location, context.variables)
  if (settings.enabled('AWS_EC2_METADATA_DISABLED')) {
    throw new S3Error('refused', 'the credentials of the instance are asked for, but AWS_EC2_METADATA_DISABLED is true')
  }
  const endpoint = resolveInstanceService(settings)
  const source = 'the instance metadata service'
  const call = (method: string, path: string, headers: Record<string, string>): Promise<string> =>
    readAnswer(
      source,
      context.client.send({ method, url: new URL(`/latest/${path}`, endpoint), headers, isDirect: true }),
    )
  const token = await call('PUT', 'api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' })
  const headers = { 'x-aws-ec2-metadata-token': token.trim() }
  const roles = 'meta-data/iam/security-credentials/'
  const [role] = (await call('GET', roles, headers)).trim().split('\n')
  return fromJson(source, await call('GET', roles + role, headers))
}

/**
 * Returns the body of a successful answer. Like AWS's SDKs, we retry two kinds of refusal. STS answers
 * InvalidIdentityToken also when it cannot fetch the issuer's keys. The service of a container or instance may answer
 * with any status while it does not yet know a new pod, token or role.
 */
async function readAnswer(source: string, pending: Promise<HttpAnswer>, secret?: string): Promise<string> {
  try {
    const answer = await pending
    if (answer.status !== 200) throw errorOfAnswer(answer, [secret])
    return answer.body.toString()
  } catch (error) {
    const { kind, message, code } = asS3Error(error)
    const text = `no credentials from ${source}: ${message}`
    if (kind === 'unavailable') throw new S3Error(kind, text)
    throw source !== 'STS' || code === 'InvalidIdentityToken' ? retriedRefusal(text) : new S3Error('refused', text)
  }
}

/** The caller's next attempt loads the credentials from the start, so it also reads the token file again. */
function retriedRefusal(message: string): S3Error {
  return new S3Error('refused', message, '', true)
}

function fromJson(source: string, text: string, token = 'Token'): AwsCredentials {
  let fields: Record<string, unknown>
  try {
    fields = Object(JSON.parse(text.trim()))
  } catch {
    // Drop the parser's error, because it would quote text that may have secrets.
    throw retriedRefusal(`the answer of ${source} is not JSON`)
  }
  if (!fields.AccessKeyId) throw retriedRefusal(`the answer of ${source} has no key`)
  const key = { accessKeyId: fields.AccessKeyId, secretAccessKey: fields.SecretAccessKey, sessionToken: fields[token] }
  return checked(`the answer of ${source}`, key, fields.Expiration)
}

function checked(source: string, key: Partial<Record<keyof AccessKey, unknown>>, expiration?: unknown): AwsCredentials {
  // Trim the values, because a secret that was written with `echo` ends with a line break.
  const [accessKeyId = '', secretAccessKey = '', token = ''] = [
    key.accessKeyId,
    key.secretAccessKey,
    key.sessionToken,
  ].map(value => (typeof value === 'string' ? value.trim() : ''))
  if (accessKeyId === '' || secretAccessKey === '')
    throw new S3Error('refused', `${source}: a part of the key is missing`)
  if (/[^ -~]/.test(accessKeyId + token)) throw new S3Error('refused', `${source}: the key has invalid characters`)
  const expiresMs = typeof expiration === 'string' ? dateOf(expiration).getTime() : Number.NaN
  return { accessKeyId, secretAccessKey, sessionToken: token || undefined, ...(expiresMs > 0 ? { expiresMs } : {}) }
}
