/** Derives the object store's location from the options of Aiven's tiered storage plugin for Kafka. */
import type { PluginOptions } from './plugin-options.js'
import {
  type BucketLocation,
  checkedBucket,
  expectEndpoint,
  expectPrefix,
  expectRegion,
  PART_BYTES,
  type StoreLocation,
  StoreUrlError,
} from './store-url.js'

export const AIVEN_PLUGIN = 'io.aiven.kafka.tieredstorage.RemoteStorageManager'
export const BACKEND_OPTION = 'storage.backend.class'

/** The AWS SDK credential providers whose sources Ottla checks by default anyway. */
const SEARCHED_PROVIDERS = /\.(Default|EnvironmentVariable|Profile|WebIdentityTokenFile|Container)CredentialsProvider$/

const NO_EFFECT: readonly (readonly [RegExp, string])[] = [
  [/^compression\./, 'Ottla reads compressed segments, but writes them as they are'],
  [/^fetch\./, 'Ottla has its own cache and read-ahead'],
  [/^upload\.rate\./, 'set remote.log.manager.copy.max.bytes.per.second instead'],
  [/^custom\.metadata\./, 'Ottla reads custom metadata, but writes none'],
  [/^storage\.aws\.certificate\./, 'certificates are always checked; AWS_CA_BUNDLE names the trusted ones'],
  [/^storage\.aws\.checksum\./, 'uploads always have a checksum'],
  [/^storage\.s3\.api\.call\./, 'Ottla has its own time limits'],
  [/^storage\.s3\.storage\.class$/, "objects get the bucket's default storage class"],
]

/** Explains why an option of the plugin has no effect. `name` is without the plugin's prefix. */
export function whyUnused(name: string): string {
  return NO_EFFECT.find(([pattern]) => pattern.test(name))?.[1] ?? 'Ottla does not use it'
}

/** Throws UnusableOption if the options ask for encrypted segments, or for a format other than Kafka's. */
export function expectPlainSegments(options: PluginOptions): void {
  if (options.boolean('encryption.enabled') === true) {
    options.refuse('encryption.enabled', 'is true, but Ottla neither reads nor writes encrypted segments')
  }
  if ((options.text('segment.format') ?? 'kafka').toLowerCase() !== 'kafka') {
    options.refuse('segment.format', 'must be kafka')
  }
  // Validate chunk.size, which the plugin requires. It has no effect on uncompressed, unencrypted objects.
  options.integer('chunk.size', 1)
}

/** Returns the folder or bucket that the plugin's options describe. Throws UnusableOption. */
export function readAivenLocation(options: PluginOptions): StoreLocation {
  const backend = options.required(BACKEND_OPTION).replace(/^.*\./, '')
  const prefix = checked(options, 'key.prefix', expectPrefix) ?? ''
  if (backend === 'FileSystemStorage') return { kind: 'folder', path: options.required('storage.root'), prefix }
  if (backend !== 'S3Storage') {
    const hint = backend === 'GcsStorage' ? ". Google's buckets can be reached through their S3 API" : ''
    options.refuse(BACKEND_OPTION, `is ${backend}, but Ottla supports only S3Storage and FileSystemStorage${hint}`)
  }
  const partBytes = options.integer('storage.s3.multipart.upload.part.size', PART_BYTES.min)
  const location: BucketLocation = {
    kind: 'bucket',
    bucket: options.required('storage.s3.bucket.name'),
    prefix,
    endpoint: checked(options, 'storage.s3.endpoint.url', text => expectEndpoint(text, 'it')),
    region: checked(options, 'storage.s3.region', text => expectRegion(text, 'it')),
    isPathStyle: options.boolean('storage.s3.path.style.access.enabled'),
    partBytes: partBytes && Math.min(partBytes, PART_BYTES.max),
    credentials: credentialsOf(options),
  }
  checked(options, 'storage.s3.bucket.name', () => checkedBucket(location))
  return location
}

function credentialsOf(options: PluginOptions): BucketLocation['credentials'] {
  const [id, secret, file] = ['access.key.id', 'secret.access.key', 'credentials.file'].map(
    name => `storage.aws.${name}`,
  )
  if (options.text(id!) !== undefined || options.text(secret!) !== undefined) {
    const sessionToken = options.text('storage.aws.session.token')
    return { accessKeyId: options.required(id!), secretAccessKey: options.required(secret!), sessionToken }
  }
  if (options.text(file!) !== undefined) {
    options.refuse(file!, "is not supported; AWS_SHARED_CREDENTIALS_FILE can name a file in AWS's format")
  }
  const option = 'storage.aws.credentials.provider.class'
  const provider = options.text(option)
  if (provider === undefined || SEARCHED_PROVIDERS.test(provider)) return undefined
  if (provider.endsWith('.InstanceProfileCredentialsProvider')) return 'instance'
  return options.refuse(option, 'names a class that Ottla does not know')
}

function checked(options: PluginOptions, name: string, check: (text: string) => void): string | undefined {
  const text = options.text(name)
  try {
    if (text !== undefined) check(text)
    return text
  } catch (error) {
    if (!(error instanceof StoreUrlError)) throw error
    return options.refuse(name, `is invalid: ${error.message}`)
  }
}
