/** The AWS settings for which Ottla's endpoints are compared with those of botocore and the SDK for JavaScript. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const AWS_ANSWERS_FILE = 'test/vectors/aws-endpoints.jsonl.gz'

/** For S3 and for STS: the URL and the signing region of a request, or `refused`. */
export type AwsAnswer = readonly [s3: string, sts: string]

export interface AwsInput {
  readonly variables?: Readonly<Record<string, string>>
  /** The text of `~/.aws/config`. */
  readonly config?: string
  readonly bucket?: string
}

export interface AwsCase extends AwsInput {
  /** Ottla must answer like botocore, on which the AWS CLI is built, unless this is set. */
  readonly followsJavaScript?: boolean
  /** The message with which Ottla refuses a request that the SDK sends. */
  readonly refusals?: { readonly s3?: RegExp; readonly sts?: RegExp }
}

const REGIONS = [
  ...['us-east-1', 'eu-west-1', 'xx-new-9', 'cn-north-1', 'us-gov-west-1', 'eusc-de-east-1', 'us-iso-east-1'],
  ...['us-isob-east-1', 'eu-isoe-west-1', 'us-isof-south-1', 'fips-us-gov-west-1', 'us-east-2-fips'],
]
const STS_REGIONS = [
  ...['ap-northeast-1', 'ap-northeast-2', 'ap-south-1', 'ap-southeast-1', 'ap-southeast-2', 'ap-southeast-3'],
  ...['ca-central-1', 'eu-central-1', 'eu-central-2', 'eu-north-1', 'eu-west-2', 'eu-west-3', 'sa-east-1'],
  ...['us-east-2', 'us-west-1', 'us-west-2', 'cn-north-1', 'us-gov-east-1'],
]
const FIPS = { AWS_USE_FIPS_ENDPOINT: 'true' }
const DUAL_STACK = { AWS_USE_DUALSTACK_ENDPOINT: 'true' }
const VARIANTS = [{}, FIPS, DUAL_STACK, { ...FIPS, ...DUAL_STACK }]
const GENERAL = 'endpoint_url = https://profile.test'
const SERVICES =
  'services = own\n[services own]\ns3 =\n  endpoint_url = https://s3.test:9000/a\nsts =\n  endpoint_url = https://sts.test'
const ENDPOINTS = { AWS_ENDPOINT_URL_S3: 'https://own-s3.test', AWS_ENDPOINT_URL_STS: 'https://own-sts.test' }

const profile = (...lines: string[]) => ['[default]', 'region = eu-west-1', ...lines, ''].join('\n')
const both = (message: RegExp) => ({ s3: message, sts: message })

const HOSTS: readonly AwsCase[] = [
  ...REGIONS.flatMap(region =>
    VARIANTS.map(variables => ({
      variables,
      config: `[default]\nregion = ${region}`,
      // botocore prefers the global host in us-east-1, and knows no dual-stack hosts in two partitions.
      followsJavaScript: /^us-east-1|-iso[ef]-/.test(region),
    })),
  ),
  ...STS_REGIONS.map(region => ({ variables: { AWS_DEFAULT_REGION: region, AWS_STS_REGIONAL_ENDPOINTS: 'legacy' } })),
  ...[
    'sts_regional_endpoints = legacy',
    'use_fips_endpoint = True',
    'use_dualstack_endpoint = true',
    's3 =\n  use_dualstack_endpoint = true',
    's3 =\n  use_dualstack_endpoint = false',
    's3 =\n  use_accelerate_endpoint = true',
    's3 =\n  addressing_style = path',
    's3 =\n  addressing_style = virtual',
  ].flatMap(line =>
    VARIANTS.flatMap(variables =>
      ['records', 'my.records'].map(bucket => ({ variables, bucket, config: profile(line) })),
    ),
  ),
  // With an endpoint, botocore silently drops the demand for FIPS.
  ...[GENERAL, SERVICES].flatMap(line =>
    VARIANTS.map(variables => ({
      variables,
      config: profile(line),
      followsJavaScript: 'AWS_USE_FIPS_ENDPOINT' in variables,
    })),
  ),
  ...['127.0.0.1', '[::1]'].map(host => ({
    config: profile(`endpoint_url = http://${host}:9`, 's3 =', '  addressing_style = virtual'),
  })),
  ...['https://s3.test', 'http://s3.test'].flatMap(url =>
    ['addressing_style = virtual', 'addressing_style = path', 'use_accelerate_endpoint = true'].flatMap(line =>
      ['records', 'my.records'].map(bucket => ({ bucket, config: profile(`endpoint_url = ${url}`, `s3 =\n ${line}`) })),
    ),
  ),
  { variables: { AWS_DEFAULT_REGION: 'aws-global' } },
  { variables: { AWS_DEFAULT_REGION: 'us-east-1', AWS_S3_US_EAST_1_REGIONAL_ENDPOINT: 'legacy' } },
  { config: '[default]\nregion = us-east-1\ns3 =\n  us_east_1_regional_endpoint = regional' },
  { variables: { AWS_DEFAULT_REGION: 'aws-cn-global' }, refusals: both(/is not a region/) },
  { bucket: 'records--euw1-az1--x-s3', refusals: { s3: /general purpose/ } },
]

const PRECEDENCE: readonly AwsCase[] = [
  { variables: { AWS_REGION: 'eusc-de-east-1', AWS_DEFAULT_REGION: 'us-west-2' }, followsJavaScript: true },
  { variables: { AWS_USE_FIPS_ENDPOINT: 'false' }, config: profile('use_fips_endpoint = true') },
  { variables: { AWS_ENDPOINT_URL: 'https://all.test' }, config: profile(GENERAL, SERVICES) },
  { variables: { AWS_ENDPOINT_URL: 'https://all.test', ...ENDPOINTS }, config: profile(SERVICES) },
  { variables: { AWS_ENDPOINT_URL: '' }, config: profile(SERVICES) },
  { variables: ENDPOINTS, config: profile('services = absent') },
  { variables: { AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true', AWS_ENDPOINT_URL_STS: 'https://own-sts.test' } },
  { config: profile('ignore_configured_endpoint_urls = true', SERVICES) },
  { config: profile('endpoint_url = https://s3.test:9000/a/', SERVICES) },
  { config: profile(GENERAL, 'services = own', '[services own]', 'sqs =', '  endpoint_url = https://sqs.test') },
  { config: profile(GENERAL, 's3 =', `  ${GENERAL}`) },
  { config: profile(GENERAL, SERVICES) },
  { variables: { AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true', ...ENDPOINTS } },
  {
    variables: { AWS_DEFAULT_PROFILE: 'other' },
    config: profile('[profile other]', 'region = us-west-2'),
    refusals: both(/name the profile in AWS_PROFILE/),
  },
]

const SYNTAX: readonly AwsCase[] = [
  ...[
    profile(SERVICES).replaceAll('\n', '\r\n'),
    profile(SERVICES).replaceAll('\n', '\r'),
    profile(SERVICES).replaceAll('\n', '\n\n# note\n  ; note\n'),
    profile(SERVICES).replaceAll('  ', '\t'),
    profile(SERVICES).replace(/^/gm, '    '),
    profile(SERVICES).replace(/ = ?/g, '='),
    profile(SERVICES).replaceAll(']', ']#note'),
    profile(SERVICES).replace('services own', 'services  "own"'),
    profile(SERVICES).replace('default', 'profile default'),
    profile('ENDPOINT_URL: https://profile.test'),
    profile('cli_pager =', GENERAL).replaceAll('\n', '\n  '),
    profile('cli_pager = less', '  -R', GENERAL),
    profile('s3 =', '  region = us-west-2', GENERAL),
    profile('services = absent'),
    profile('endpoint_url https://profile.test').replace('https://', ''),
    profile('endpoint_url = "https://profile.test"'),
    profile(GENERAL).replace(']', ''),
  ].map(config => ({ config })),
  { variables: { AWS_PROFILE: 'my own' }, config: profile(SERVICES).replace('default', 'profile "my own"') },
  { variables: { AWS_CONFIG_FILE: '~/.aws/config' }, config: profile(SERVICES) },
  { config: profile('use_fips_endpoint = true # note'), followsJavaScript: true },
  { config: profile('[profile unused]', 'nonsense'), followsJavaScript: true },
  { config: profile('endpoint_url https://profile.test'), refusals: both(/config:3: expected/) },
  { config: profile('endpoint_url =', '  https://profile.test'), refusals: both(/config:4: expected/) },
  { config: profile(SERVICES).replaceAll('  ', ''), refusals: both(/must be indented/) },
  { config: profile('s3 =', `  ${GENERAL}`), refusals: { s3: /move it to a services section/ } },
  {
    config: profile('s3 =', '  addressing_style = host'),
    followsJavaScript: true,
    refusals: { s3: /must be auto or path or virtual/ },
  },
  { variables: { AWS_USE_FIPS_ENDPOINT: '1' }, refusals: both(/AWS_USE_FIPS_ENDPOINT must be true or false/) },
  {
    variables: { AWS_STS_REGIONAL_ENDPOINTS: 'global' },
    followsJavaScript: true,
    refusals: { sts: /must be regional or legacy/ },
  },
]

export const AWS_CASES = [...HOSTS, ...PRECEDENCE, ...SYNTAX]

export function withDefaults({ variables = {}, config = profile(), bucket = 'records' }: AwsInput): Required<AwsInput> {
  return { variables, config, bucket }
}

/** Writes the config file of a case into a home folder, and returns all variables of the case. */
export function prepareHome(home: string, { variables, config }: Required<AwsInput>): Record<string, string> {
  mkdirSync(join(home, '.aws'), { recursive: true })
  writeFileSync(join(home, '.aws', 'config'), config)
  const key = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' }
  return { HOME: home, AWS_EC2_METADATA_DISABLED: 'true', ...key, ...variables }
}

export function describeRequest(url: string, authorization: string): string {
  return `${url.split('?')[0]} ${/Credential=[^/]+\/\d{8}\/([^/]+)/.exec(authorization)![1]}`
}
