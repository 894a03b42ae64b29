/**
 * Chooses the hosts of S3, STS and the instance metadata service as AWS's SDKs do. A setting that cannot take effect is
 * refused, so that no request goes to a host that the user did not choose.
 */
import { isIP } from 'node:net'
import { type BucketLocation, expectEndpoint, expectRegion } from '../../config/tiering/store-url.js'
import { type AwsRegion, parseRegion } from './aws-regions.js'
import { type AwsSetting, type AwsSettings, checkedValue } from './aws-settings.js'
import { hostAndPort } from './proxies.js'
import { S3Error } from './s3-error.js'

export interface AwsEndpoint {
  /** For S3, this is the URL of the bucket. */
  readonly url: string
  /** The region with which requests are signed. */
  readonly region: string
}

const ACCELERATE = 's3.use_accelerate_endpoint'
const DUAL_STACK = ['AWS_USE_DUALSTACK_ENDPOINT', 'use_dualstack_endpoint']
const GLOBAL_STS = ['AWS_STS_REGIONAL_ENDPOINTS', 'sts_regional_endpoints']
const GLOBAL_S3 = [
  'AWS_S3_US_EAST_1_REGIONAL_ENDPOINT',
  's3_us_east_1_regional_endpoint',
  's3.us_east_1_regional_endpoint',
]
/** The regions in which `sts_regional_endpoints = legacy` chooses the global host. */
const LEGACY_STS_REGIONS =
  /^((ap-northeast|ap-south|(ca|eu)-central|eu-north|sa-east)-1|(ap-southeast|us-east|us-west)-[12]|eu-west-[123])$/
/** Directory buckets, Outposts and multi-region access points have their own hosts and signatures. */
const SPECIAL_BUCKETS = /(--(x|xa|op)-s3|\.mrap)$/

export function configuredRegion(location: BucketLocation, settings: AwsSettings): string {
  return location.region ?? checkedValue(settings.region, expectRegion) ?? 'us-east-1'
}

/** `actualRegion` is the bucket's region, if a server has corrected the configured one. */
export function resolveBucket(location: BucketLocation, settings: AwsSettings, actualRegion?: string): AwsEndpoint {
  const configured = parseRegion(configuredRegion(location, settings))
  const region = actualRegion === undefined ? configured : { ...parseRegion(actualRegion), isFips: configured.isFips }
  const server = findServer(location, settings)
  const url = new URL(
    server === undefined ? `https://${s3Host(location, settings, region)}` : customUrl(server, settings, region),
  )
  const origin = `${url.host}${url.pathname.replace(/\/$/, '')}`
  const { bucket } = location
  const inPath = isBucketInPath(location, settings, server && url)
  return { url: `${url.protocol}//${inPath ? `${origin}/${bucket}` : `${bucket}.${origin}/`}`, region: region.name }
}

export function resolveSts(settings: AwsSettings, regionText: string): AwsEndpoint {
  const region = parseRegion(regionText)
  const { name, domain, dualStackDomain } = region
  const server = findEndpoint(settings, 'sts')
  if (server !== undefined) return { url: customUrl(server, settings, region), region: name }
  const dualStack = settings.enabled(...DUAL_STACK)
  expectAwsRegion(region)
  const fips = findFips(settings, region)
  const isGlobal = region.isGlobal || (isLegacy(settings, GLOBAL_STS) && LEGACY_STS_REGIONS.test(name))
  if (isGlobal && !fips && !dualStack) return { url: `https://sts.${domain}`, region: 'us-east-1' }
  // In GovCloud, the ordinary host of STS is its FIPS endpoint.
  const service = fips && (dualStack || !name.startsWith('us-gov-')) ? 'sts-fips' : 'sts'
  return { url: `https://${service}.${name}.${dualStack ? dualStackDomain : domain}`, region: name }
}

export function resolveInstanceService(settings: AwsSettings): string {
  const server = settings.find('AWS_EC2_METADATA_SERVICE_ENDPOINT', 'ec2_metadata_service_endpoint')
  if (server !== undefined) return checkedValue(server, expectEndpoint)!
  const names = ['AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE', 'ec2_metadata_service_endpoint_mode']
  const mode = settings.choice(['ipv4', 'ipv6'], ...names)
  const isIpv6 = mode === undefined ? settings.enabled('AWS_IMDS_USE_IPV6', 'imds_use_ipv6') : mode === 'ipv6'
  return isIpv6 ? 'http://[fd00:ec2::254]' : 'http://169.254.169.254'
}

/** Finds the endpoint that the variables or the profile give a service. */
function findEndpoint(settings: AwsSettings, service: 's3' | 'sts'): AwsSetting | undefined {
  if (settings.enabled('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS', 'ignore_configured_endpoint_urls')) return undefined
  const key = `services.${service}.endpoint_url`
  const found = settings.find(`AWS_ENDPOINT_URL_${service.toUpperCase()}`, 'AWS_ENDPOINT_URL', key)
  if (found !== undefined) return found
  const { profile } = settings
  const section = `[services ${profile.get('services')}]`
  if (profile.has('services') && ![...profile.keys()].some(name => name.startsWith('services.'))) {
    refuse(`the profile needs the section ${section}, which is missing or empty in AWS's config file`)
  }
  if (profile.has('services.endpoint_url') || profile.has(`services.${service}`)) {
    refuse(`in ${section} of AWS's config file, endpoint_url must be indented below a line such as "${service} ="`)
  }
  // Only a plugin of the AWS CLI reads an endpoint that is nested in the profile itself.
  const nested = settings.find(`${service}.endpoint_url`, `${service}api.endpoint_url`)
  const general = settings.find('endpoint_url')
  if (nested !== undefined && nested.value.replace(/\/$/, '') !== general?.value.replace(/\/$/, '')) {
    refuse(`${nested.name} is not supported; move it to a services section`)
  }
  return general
}

/** Finds the server of a bucket, or returns undefined for AWS's own hosts. */
function findServer({ endpoint }: BucketLocation, settings: AwsSettings): AwsSetting | undefined {
  if (endpoint !== undefined) return { name: 'the endpoint of the store', value: endpoint }
  const server = findEndpoint(settings, 's3')
  refuseTogether(settings.enabled(ACCELERATE), server)
  return server
}

function s3Host(location: BucketLocation, settings: AwsSettings, region: AwsRegion): string {
  const { name, domain } = region
  expectAwsRegion(region)
  if (SPECIAL_BUCKETS.test(location.bucket)) refuse("only AWS's general purpose buckets are supported")
  const fips = findFips(settings, region)
  const dualStack = settings.enabled('s3.use_dualstack_endpoint') ?? settings.enabled(...DUAL_STACK)
  const accelerate = settings.enabled(ACCELERATE)
  const stack = dualStack ? '.dualstack' : ''
  if (fips && name.startsWith('cn-')) refuse(`${fips.name} asks for a FIPS endpoint, but S3 has none in China`)
  if (accelerate) {
    refuseTogether(accelerate, fips)
    if (isBucketInPath(location, settings)) refuse(`${accelerate.name} needs a bucket without dots, and no path style`)
    return `s3-accelerate${stack}.${domain}`
  }
  const isGlobal = region.isGlobal || (name === 'us-east-1' && isLegacy(settings, GLOBAL_S3))
  return isGlobal && !fips && !dualStack ? `s3.${domain}` : `s3${fips ? '-fips' : ''}${stack}.${name}.${domain}`
}

function isBucketInPath({ bucket, isPathStyle }: BucketLocation, settings: AwsSettings, server?: URL): boolean {
  const isAddress = server !== undefined && isIP(hostAndPort(server).host) !== 0
  if (isAddress && isPathStyle === false) refuse('path-style=false needs an endpoint with a host name')
  if (isPathStyle !== undefined) return isPathStyle
  const style = settings.choice(['auto', 'path', 'virtual'], 's3.addressing_style')
  // With TLS, bucket names with a dot go into the path, because a wildcard certificate does not cover them.
  const fitsHost = (server?.protocol === 'http:' ? /^[a-z0-9.-]{3,63}$/ : /^[a-z0-9-]{3,63}$/).test(bucket)
  return isAddress || !fitsHost || (server === undefined ? style === 'path' : style !== 'virtual')
}

/** Checks a user's endpoint. If FIPS is asked for, the name of its host must show that it is a FIPS endpoint. */
function customUrl(server: AwsSetting, settings: AwsSettings, region: AwsRegion): string {
  const url = checkedValue(server, expectEndpoint)!
  if (!/^https:.*\b(s3|sts)-fips\b/.test(new URL(url).origin)) refuseTogether(findFips(settings, region), server)
  return url
}

function findFips(settings: AwsSettings, region: AwsRegion): AwsSetting | undefined {
  if (region.isFips) return { name: 'a region with "fips"', value: 'true' }
  return settings.enabled('AWS_USE_FIPS_ENDPOINT', 'use_fips_endpoint')
}

/** Refuses the names for a whole partition, such as `aws-cn-global`, which have no hosts. */
function expectAwsRegion({ name }: AwsRegion): void {
  if (name.endsWith('-global')) refuse(`${name} is not a region; use a name such as eu-west-1`)
}

function isLegacy(settings: AwsSettings, names: readonly string[]): boolean {
  return settings.choice(['regional', 'legacy'], ...names) === 'legacy'
}

function refuseTogether(one: AwsSetting | undefined, other: AwsSetting | undefined): void {
  if (one && other) refuse(`${one.name} cannot be combined with ${other.name}, because each chooses the host`)
}

function refuse(message: string): never {
  throw new S3Error('refused', message)
}
