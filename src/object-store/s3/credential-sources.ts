import { type AccessKey, type BucketLocation, expectEndpoint } from '../../config/store-url.js'
import { dateOf } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { domainOf, expectSetting, type Profile, readProfile, readText, type Variables } from './aws-settings.js'
import type { HttpClient, HttpRequest } from './http-client.js'
import { asS3Error, errorOfAnswer, S3Error } from './s3-error.js'
import { parseXml, textAt } from './xml.js'

export interface Credentials extends AccessKey {
  /** Ms since 1970. */
  readonly expiresMs?: Millis
}

export interface CredentialContext {
  readonly location: BucketLocation
  readonly variables: Variables
  readonly region: string
  readonly client: Pick<HttpClient, 'send'>
}

const CONTAINER_SERVICE = 'http://169.254.170.2'
const INSTANCE_SERVICE = 'http://169.254.169.254'
/** Without TLS, the token of a container goes only to this machine, or to the agents of ECS and EKS. */
const LOCAL_HOSTS = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\]|169\.254\.170\.(2|23)|\[fd00:ec2::23\])$/
const UNSUPPORTED_SETTINGS = ['role_arn', 'credential_process', 'sso_session', 'sso_start_url']

/** Asks the first source that is configured. If that one fails, no other is tried, because it is another identity. */
export async function findCredentials(context: CredentialContext): Promise<Credentials> {
  const { location, variables } = context
  if (location.credentials === 'instance') return fromInstance(context)
  if (location.credentials !== undefined) return checked('the options', location.credentials)
  if (location.profile === undefined) {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = variables
    if (accessKeyId || secretAccessKey) {
      const key = { accessKeyId, secretAccessKey, sessionToken: variables.AWS_SESSION_TOKEN }
      return checked('AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', key)
    }
    const tokenFile = variables.AWS_WEB_IDENTITY_TOKEN_FILE
    if (tokenFile) return fromWebIdentity(context, tokenFile, variables.AWS_ROLE_ARN, variables.AWS_ROLE_SESSION_NAME)
  }
  const found = await fromProfile(context, await readProfile(location, variables))
  if (found !== null) return found
  if (variables.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI || variables.AWS_CONTAINER_CREDENTIALS_FULL_URI) {
    return fromContainer(context)
  }
  throw new S3Error(
    'refused',
    'there are no credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; for the role of an ' +
      'EC2 instance, add credentials=instance to the URL',
  )
}

async function fromProfile(context: CredentialContext, profile: Profile): Promise<Credentials | null> {
  const tokenFile = profile.get('web_identity_token_file')
  if (tokenFile !== undefined) {
    return fromWebIdentity(context, tokenFile, profile.get('role_arn'), profile.get('role_session_name'))
  }
  const hasKey = profile.has('aws_access_key_id')
  const unsupported = UNSUPPORTED_SETTINGS.find(name => profile.has(name) && (!hasKey || name === 'role_arn'))
  if (unsupported !== undefined) {
    const advice = 'set the variables that `aws configure export-credentials --format env` prints'
    throw new S3Error('refused', `${unsupported} in an AWS profile is not supported; ${advice}`)
  }
  if (!hasKey) return null
  return checked('the profile', {
    accessKeyId: profile.get('aws_access_key_id'),
    secretAccessKey: profile.get('aws_secret_access_key'),
    sessionToken: profile.get('aws_session_token'),
  })
}

async function fromWebIdentity(
  context: CredentialContext,
  tokenFile: string,
  role: string | undefined,
  session: string | undefined,
): Promise<Credentials> {
  if (!role) throw new S3Error('refused', 'a web identity needs AWS_ROLE_ARN, or role_arn in its profile')
  const { variables, region } = context
  const endpoint =
    variables.AWS_ENDPOINT_URL_STS || variables.AWS_ENDPOINT_URL || `https://sts.${region}.${domainOf(region)}`
  expectSetting(() => expectEndpoint(endpoint, 'the endpoint of STS'))
  // The platform replaces the file before its token expires.
  const token = (await readText(tokenFile, 'the web identity token')).trim()
  const form = new URLSearchParams({
    Action: 'AssumeRoleWithWebIdentity',
    Version: '2011-06-15',
    RoleArn: role,
    RoleSessionName: session || 'ottla',
    WebIdentityToken: token,
  })
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  const request = { method: 'POST', url: new URL(endpoint), headers, body: Buffer.from(form.toString()) }
  const answer = parseXml(await ask(context, 'STS', request, token))
  const field = (name: string): string => textAt(answer, 'AssumeRoleWithWebIdentityResult', 'Credentials', name)
  const key = { accessKeyId: field('AccessKeyId'), secretAccessKey: field('SecretAccessKey') }
  return checked('the answer of STS', { ...key, sessionToken: field('SessionToken') }, field('Expiration'))
}

async function fromContainer(context: CredentialContext): Promise<Credentials> {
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
  return fromJson(source, await ask(context, source, request, token))
}

async function fromInstance(context: CredentialContext): Promise<Credentials> {
  const { variables } = context
  if (variables.AWS_EC2_METADATA_DISABLED?.toLowerCase() === 'true') {
    throw new S3Error('refused', 'the credentials of the instance are asked for, but AWS_EC2_METADATA_DISABLED is true')
  }
  const endpoint = variables.AWS_EC2_METADATA_SERVICE_ENDPOINT || INSTANCE_SERVICE
  expectSetting(() => expectEndpoint(endpoint, 'AWS_EC2_METADATA_SERVICE_ENDPOINT'))
  const source = 'the instance metadata service'
  const call = (method: string, path: string, headers: Record<string, string>): Promise<string> =>
    ask(context, source, { method, url: new URL(`/latest/${path}`, endpoint), headers, isDirect: true })
  const token = await call('PUT', 'api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' })
  const headers = { 'x-aws-ec2-metadata-token': token.trim() }
  const roles = 'meta-data/iam/security-credentials/'
  const [role] = (await call('GET', roles, headers)).trim().split('\n')
  return fromJson(source, await call('GET', roles + role, headers))
}

async function ask(context: CredentialContext, source: string, request: HttpRequest, secret?: string): Promise<string> {
  try {
    const answer = await context.client.send(request)
    if (answer.status !== 200) throw errorOfAnswer(answer, [secret])
    return answer.body.toString()
  } catch (error) {
    const { kind, message } = asS3Error(error)
    throw new S3Error(kind === 'unavailable' ? kind : 'refused', `no credentials from ${source}: ${message}`)
  }
}

function fromJson(source: string, text: string): Credentials {
  let fields: Record<string, unknown> = {}
  try {
    fields = Object(JSON.parse(text))
  } catch {
    // The error of the parser would quote the text, which may have secrets.
  }
  const key = { accessKeyId: fields.AccessKeyId, secretAccessKey: fields.SecretAccessKey, sessionToken: fields.Token }
  return checked(`the answer of ${source}`, key, fields.Expiration)
}

function checked(source: string, key: Partial<Record<keyof AccessKey, unknown>>, expiration?: unknown): Credentials {
  // A secret that was made with `echo` ends with a line break.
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
