/**
 * The IAM login of Amazon MSK. Its listeners accept OAUTHBEARER as well as Amazon's own mechanism, so Ottla uses
 * OAUTHBEARER for both. Each login and each re-authentication gets a new token; only the credentials are kept.
 */

import { Deadline, Retry } from '../../base/retry.js'
import type { ConfigMap } from '../../config/layers.js'
import type { Variables } from '../../object-store/s3/aws-profile.js'
import { parseRegion } from '../../object-store/s3/aws-regions.js'
import { createHttpClient, readAwsSettings } from '../../object-store/s3/aws-settings.js'
import { CredentialCache } from '../../object-store/s3/credential-cache.js'
import {
  type AwsCredentials,
  assumeRole,
  findCredentials,
  signRequest,
} from '../../object-store/s3/credential-sources.js'
import { Proxies } from '../../object-store/s3/proxies.js'
import type { S3Error } from '../../object-store/s3/s3-error.js'
import type { ClientMechanism, SaslPorts } from '../../security/sasl/mechanism.js'
import { oauthClient } from '../../security/sasl/oauth/exchange.js'
import { REGION_OPTION } from './properties.js'
import { CREDENTIALS_OPTION, checkedRegion, type IamSettings, readIamSettings } from './settings.js'

const BROKER_HOST = /\.kafka(?:-[a-z]+)?\.([a-z]+(?:-[a-z]+)+-\d+)\.(.+?)\.?$/
/** Timeouts for loading credentials. They are below the 10 s login timeout, so the user sees the real cause. */
const IDLE_MS = 4000
const RETRY_MS = 5000
const FIRST_BACK_OFF_MS = 200

/** Creates the SASL mechanism, or throws for invalid properties. Credentials are loaded at the first login. */
export function iamMechanism(properties: ConfigMap, ports: SaslPorts, variables: Variables): ClientMechanism {
  const settings = readIamSettings(properties, ports)
  const wallTime = () => ports.clock.wallTime()
  let cache: CredentialCache | undefined
  const newToken = async (host: string) => {
    const region = settings.region ?? regionInHost(host) ?? (await defaultRegion(settings, variables))
    cache ??= new CredentialCache(() => loadCredentials(settings, settings.stsRegion ?? region, variables), wallTime)
    return signToken(await cache.get(), parseRegion(region).name, wallTime())
  }
  return {
    name: 'OAUTHBEARER',
    loginAdvice:
      "Check the AWS credentials, the region, this machine's clock, and that IAM allows kafka-cluster:Connect.",
    begin: (host = '') => oauthClient({ current: () => newToken(host) }).begin(),
  }
}

function regionInHost(host: string): string | undefined {
  const [, region = '', ending = ''] = BROKER_HOST.exec(host.toLowerCase()) ?? []
  const { domain, dualStackDomain } = parseRegion(region)
  return [domain, dualStackDomain, 'on.aws'].includes(ending) ? region : undefined
}

async function defaultRegion({ source }: IamSettings, variables: Variables): Promise<string> {
  const given = (await readAwsSettings(source, variables)).region?.value
  const region = checkedRegion(given, 'AWS_REGION, AWS_DEFAULT_REGION or the AWS profile')
  if (region !== undefined) return region
  throw new Error(`the host name has no AWS region. Give it with --msk-iam REGION, ${REGION_OPTION} or AWS_REGION`)
}

async function loadCredentials(settings: IamSettings, region: string, variables: Variables): Promise<AwsCredentials> {
  const { source: location, role, retriesMax, backOffMsMax } = settings
  const proxies = new Proxies(variables, undefined)
  const client = await createHttpClient(await readAwsSettings(location, variables), proxies, IDLE_MS)
  const instanceAdvice = `set ${CREDENTIALS_OPTION}=instance in the command config`
  const context = { location, variables, region, client, instanceAdvice }
  const retry = new Retry(new Deadline(RETRY_MS), {
    backOff: { firstMs: Math.min(FIRST_BACK_OFF_MS, backOffMsMax), factor: 2, maxMs: backOffMsMax },
    isTemporary: error => (error as S3Error).isTemporary,
    attemptsMax: retriesMax + 1,
  })
  const attempt = async () => {
    const own = await findCredentials(context)
    return role === undefined ? own : assumeRole(context, own, role)
  }
  return retry.run(attempt).finally(() => client.close())
}

const LIFETIME_SECONDS = 900

/** The bearer token of Amazon MSK: a presigned URL in Base64. The client never requests that URL. */
export async function signToken(credentials: AwsCredentials, region: string, nowMs: number): Promise<string> {
  const { expiresMs = Infinity } = credentials
  const seconds = Math.max(1, Math.min(LIFETIME_SECONDS, Math.floor((expiresMs - nowMs) / 1000)))
  const { url } = await signRequest(credentials, nowMs, {
    method: 'GET',
    // Amazon's signer uses this domain in China too.
    url: `https://kafka.${region}.amazonaws.com/?Action=kafka-cluster%3AConnect&X-Amz-Expires=${seconds}`,
    service: 'kafka-cluster',
    region,
    signQuery: true,
  })
  // Add User-Agent after signing, because it is not part of the signature.
  url.searchParams.set('User-Agent', 'ottla')
  url.searchParams.sort()
  return Buffer.from(url.href).toString('base64url')
}
