import { fileURLToPath } from 'node:url'

export interface FolderLocation {
  readonly kind: 'folder'
  readonly path: string
  /** The text that is prepended to each key. No slash is added. */
  readonly prefix: string
}

export interface AccessKey {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

/** An S3 bucket. Settings that are left out come from AWS's environment variables and configuration files. */
export interface BucketLocation {
  readonly kind: 'bucket'
  readonly bucket: string
  /** The text that is prepended to each key. No slash is added. */
  readonly prefix: string
  readonly endpoint?: string | undefined
  readonly region?: string | undefined
  readonly profile?: string | undefined
  readonly isPathStyle?: boolean | undefined
  readonly partBytes?: number | undefined
  /** A fixed access key, or 'instance' to allow fetching credentials from the instance metadata service. */
  readonly credentials?: AccessKey | 'instance' | undefined
  /** The server-side encryption to request. Without it, the bucket's default applies. */
  readonly encryption?: (typeof ENCRYPTIONS)[number] | undefined
  readonly kmsKeyId?: string | undefined
  /** 'off' ignores the proxy environment variables. 'always' uses the proxy even for the local network. */
  readonly proxy?: 'off' | 'always' | undefined
}

export type StoreLocation = FolderLocation | BucketLocation

/** An invalid store location. The message never quotes a part of the URL that may be a secret. */
export class StoreUrlError extends Error {}

/** The size limits for a part of a multipart upload. S3 allows up to 5 GiB, but parts are held in memory. */
export const PART_BYTES = { min: 5 * 2 ** 20, max: 2 ** 30 } as const
const ENCRYPTIONS = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const
const KMS_KEY = 'sse-kms-key-id'
const PARAMETERS = ['endpoint', 'region', 'profile', 'path-style', 'part-size', 'credentials', 'sse', KMS_KEY, 'proxy']
const FORMS = 'use s3://BUCKET/PREFIX, file:///PATH or the path of a folder'
const NO_SECRETS = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead'

/** Reads `s3://BUCKET/PREFIX?PARAMETERS`, `file:///PATH` or a path. Throws StoreUrlError. */
export function parseStoreUrl(text: string): StoreLocation {
  if (text.trim() === '') throw new StoreUrlError(`the location is empty; ${FORMS}`)
  // A scheme needs at least two characters, because a single letter is a Windows drive.
  const scheme = /^\s*([a-z][a-z0-9+.-]+):\//i.exec(text)?.[1]?.toLowerCase()
  if (scheme === 's3' || /^\s*s3:/i.test(text)) return parseBucketUrl(text.trim())
  if (scheme === undefined) return { kind: 'folder', path: checkedPath(text), prefix: '' }
  if (scheme === 'file') return { kind: 'folder', path: pathOfUrl(text.trim()), prefix: '' }
  const hint = /^(https?|gs|gcs|r2)$/.test(scheme)
    ? '. For a server with the API of S3, add ?endpoint=https://HOST'
    : ''
  throw new StoreUrlError(`${scheme}:// is not supported; ${FORMS}${hint}`)
}

/** Refuses a path that looks like a typo. Otherwise the only copy of records could end up in an unintended folder. */
function checkedPath(text: string): string {
  if (/^\s*["']/.test(text)) throw new StoreUrlError('the location begins with a quote; only a shell removes quotes')
  if (/^~([\\/]|$)/.test(text)) throw new StoreUrlError('only a shell replaces ~; write the whole path')
  if (/^\s*(s3;?|file)\/\/|^[^/]{2,}:\/\//i.test(text)) {
    throw new StoreUrlError(`the location looks like a mistyped URL; ${FORMS}`)
  }
  return text
}

function pathOfUrl(text: string): string {
  if (/[?#]/.test(text)) throw new StoreUrlError('a file URL has no parameters; write ? as %3F and # as %23')
  try {
    return fileURLToPath(text)
  } catch {
    throw new StoreUrlError('a file URL needs three slashes and an absolute path, as in file:///var/lib/store')
  }
}

function parseBucketUrl(text: string): BucketLocation {
  const [, bucket, path = '', query = ''] = /^s3:\/\/([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/is.exec(text) ?? []
  if (bucket === undefined) throw new StoreUrlError(`s3: must be followed by two slashes; ${FORMS}`)
  if (/[:@]/.test(bucket)) {
    throw new StoreUrlError(
      `s3:// must be followed by a bucket. Name a server with ?endpoint=https://HOST:PORT; for credentials, ${NO_SECRETS}`,
    )
  }
  const parameters = parametersOf(query)
  const choice = <const T extends string>(name: string, values: readonly T[]): T | undefined => {
    const value = parameters.get(name) as T | undefined
    if (value === undefined || values.includes(value)) return value
    throw new StoreUrlError(`the parameter ${name} must be ${values.join(' or ')}`)
  }
  const pathStyle = choice('path-style', ['true', 'false'])
  const partSize = parameters.get('part-size')
  const kmsKeyId = parameters.get(KMS_KEY)
  const folder = decoded(path).replace(/\/$/, '')
  return checkedBucket({
    kind: 'bucket',
    bucket,
    prefix: folder === '' ? '' : `${folder}/`,
    endpoint: parameters.get('endpoint'),
    region: parameters.get('region'),
    profile: parameters.get('profile'),
    isPathStyle: pathStyle === undefined ? undefined : pathStyle === 'true',
    partBytes: partSize === undefined ? undefined : Number(partSize),
    credentials: choice('credentials', ['instance']),
    encryption: choice('sse', ENCRYPTIONS) ?? (kmsKeyId === undefined ? undefined : 'aws:kms'),
    kmsKeyId,
    proxy: choice('proxy', ['off', 'always']),
  })
}

function parametersOf(query: string): Map<string, string> {
  const parameters = new Map<string, string>()
  for (const pair of query.split('&').filter(pair => pair !== '')) {
    const [, name = '', value = ''] = /^([\w.-]{1,40})=(.*)$/s.exec(pair) ?? []
    // Refuse parameters that look like secrets. The id of a KMS key is not a secret.
    if (/secret|key|token|password/i.test(name) && !/kms/i.test(name))
      throw new StoreUrlError(`a URL must not have secrets; ${NO_SECRETS}`)
    if (!PARAMETERS.includes(name)) {
      const what = name === '' ? 'a parameter is not NAME=VALUE' : `the parameter ${name} is not known`
      throw new StoreUrlError(`${what}; there are ${PARAMETERS.join(', ')}`)
    }
    if (parameters.has(name)) throw new StoreUrlError(`the parameter ${name} is given twice`)
    if (value === '') throw new StoreUrlError(`the parameter ${name} is empty`)
    parameters.set(name, decoded(value))
  }
  return parameters
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw new StoreUrlError('a % in the URL is not followed by a valid code; write % as %25')
  }
}

/** Validates a bucket location and returns it. Throws StoreUrlError. */
export function checkedBucket(location: BucketLocation): BucketLocation {
  const { bucket, prefix, endpoint, region, partBytes, encryption, kmsKeyId } = location
  if (!/^[a-z0-9][\w.-]{0,254}$/i.test(bucket)) {
    throw new StoreUrlError('the name of the bucket must consist of letters, digits, dots, hyphens and underscores')
  }
  expectPrefix(prefix)
  if (endpoint !== undefined) expectEndpoint(endpoint, 'the endpoint')
  if (region !== undefined) expectRegion(region, 'the region')
  const { min, max } = PART_BYTES
  if (partBytes !== undefined && !(Number.isInteger(partBytes) && partBytes >= min && partBytes <= max)) {
    throw new StoreUrlError(`the part size must be a number of bytes from ${min} to ${max}`)
  }
  if (kmsKeyId !== undefined) {
    if (encryption === 'AES256') throw new StoreUrlError(`${KMS_KEY} needs sse=aws:kms or sse=aws:kms:dsse`)
    if (!/^[!-~]{1,2048}$/.test(kmsKeyId)) throw new StoreUrlError(`${KMS_KEY} must be the id, alias or ARN of a key`)
  }
  return location
}

export function expectPrefix(prefix: string): void {
  if (/(^|\/)\.{0,2}\//.test(prefix)) {
    throw new StoreUrlError("the prefix must not have an empty part, '.' or '..' before a slash")
  }
}

export function expectRegion(region: string, name: string): void {
  if (!/^[\w-]{1,64}$/.test(region)) throw new StoreUrlError(`${name} must be a name such as eu-west-1`)
}

export function expectEndpoint(endpoint: string, name: string): void {
  if (!/^https?:\/\/[^?#]+$/i.test(endpoint) || !URL.canParse(endpoint)) {
    throw new StoreUrlError(`${name} must be http://HOST:PORT or https://HOST:PORT`)
  }
  if (endpoint.includes('@')) throw new StoreUrlError(`${name} must not have a user or a password; ${NO_SECRETS}`)
}
