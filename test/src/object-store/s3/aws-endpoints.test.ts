import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import type { BucketLocation } from '#src/config/tiering/store-url.js'
import {
  configuredRegion,
  resolveBucket,
  resolveInstanceService,
  resolveSts,
} from '#src/object-store/s3/aws-endpoints.js'
import type { Variables } from '#src/object-store/s3/aws-profile.js'
import { AwsSettings, readAwsSettings } from '#src/object-store/s3/aws-settings.js'
import { buildUrl } from '#src/object-store/s3/bucket-client.js'
import { S3Error } from '#src/object-store/s3/s3-error.js'
import {
  AWS_ANSWERS_FILE,
  AWS_CASES,
  type AwsAnswer,
  type AwsInput,
  prepareHome,
  withDefaults,
} from '../../../support/stores/aws-cases.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

const BUCKET: BucketLocation = { kind: 'bucket', bucket: 'records', prefix: '' }

const settingsWith = (variables: Variables, profile: Record<string, string> = {}) =>
  new AwsSettings(new Map(Object.entries(profile)), variables)

async function resolve(service: 's3' | 'sts', bucket: string, variables: Variables): Promise<string> {
  const location = { ...BUCKET, bucket }
  try {
    const settings = await readAwsSettings(location, variables)
    const endpoint =
      service === 's3' ? resolveBucket(location, settings) : resolveSts(settings, configuredRegion(location, settings))
    return `${buildUrl(endpoint, service === 's3' ? { key: 'k' } : {})} ${endpoint.region}`
  } catch (error) {
    if (error instanceof S3Error) return `${error.kind}: ${error.message}`
    throw error
  }
}

test("hosts and signing regions are those of AWS's SDKs, or the settings are refused", async context => {
  const home = scratchFolder(context)
  const lines = String(gunzipSync(readFileSync(AWS_ANSWERS_FILE))).split('\n')
  const differences: string[] = []
  for (const [at, one] of AWS_CASES.entries()) {
    const recorded: { input: AwsInput; botocore: AwsAnswer; javaScript: AwsAnswer } = JSON.parse(lines[at]!)
    const input = withDefaults(one)
    assert.deepEqual(recorded.input, input, 'run `npm run compat -- object-store sdks --write`')
    const variables = prepareHome(home, input)
    for (const [index, service] of (['s3', 'sts'] as const).entries()) {
      const ours = await resolve(service, input.bucket, variables)
      const theirs = recorded[one.followsJavaScript ? 'javaScript' : 'botocore'][index]
      const isRight = one.refusals?.[service]?.test(ours) ?? ours.split(': ')[0] === theirs
      if (!isRight) differences.push(`${service}: ${ours} for ${lines[at]}`)
    }
  }
  assert.ok(differences.length === 0, differences.join('\n'))
})

test("the endpoint in a store's URL overrides other settings, but not a demand for FIPS", () => {
  const url = (endpoint: string, variables: Variables) =>
    resolveBucket({ ...BUCKET, endpoint }, settingsWith(variables)).url
  const others = { AWS_USE_DUALSTACK_ENDPOINT: 'true', AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }
  const fips = { AWS_USE_FIPS_ENDPOINT: 'true' }
  assert.equal(url('https://s3.test', others), 'https://s3.test/records')
  assert.equal(url('https://s3-fips.test', fips), 'https://s3-fips.test/records')
  assert.throws(() => url('https://s3.test', fips), /AWS_USE_FIPS_ENDPOINT cannot be combined with the endpoint/)
})

test('a region that the server corrects keeps FIPS, and leaves the global host', () => {
  const url = (region: string) => resolveBucket({ ...BUCKET, region }, settingsWith({}), 'us-west-2').url
  assert.equal(url('fips-us-east-1'), 'https://records.s3-fips.us-west-2.amazonaws.com/')
  assert.equal(url('aws-global'), 'https://records.s3.us-west-2.amazonaws.com/')
})

test('the address of the instance metadata service comes from the variables or the profile', () => {
  const address = (...given: Parameters<typeof settingsWith>) => resolveInstanceService(settingsWith(...given))
  const ipv6 = { ec2_metadata_service_endpoint_mode: 'IPv6' }
  assert.equal(address({}, ipv6), 'http://[fd00:ec2::254]')
  assert.equal(address({ AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: 'IPv4' }, ipv6), 'http://169.254.169.254')
  assert.equal(address({}, { ...ipv6, ec2_metadata_service_endpoint: 'http://own.test' }), 'http://own.test')
  assert.throws(() => address({ AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: '6' }), /must be ipv4 or ipv6/)
})
