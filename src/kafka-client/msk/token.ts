import { AwsV4Signer } from 'aws4fetch'
import type { AwsCredentials } from '../../object-store/s3/credential-sources.js'
import { dateOf } from '../../runtime/node/real-time.js'

const LIFETIME_SECONDS = 900

/** The bearer token of Amazon MSK: a presigned URL in Base64. The client never requests that URL. */
export async function signToken(credentials: AwsCredentials, region: string, nowMs: number): Promise<string> {
  const { accessKeyId, secretAccessKey, sessionToken, expiresMs = Infinity } = credentials
  const seconds = Math.max(1, Math.min(LIFETIME_SECONDS, Math.floor((expiresMs - nowMs) / 1000)))
  const { url } = await new AwsV4Signer({
    method: 'GET',
    // Amazon's signer uses this domain in China too.
    url: `https://kafka.${region}.amazonaws.com/?Action=kafka-cluster%3AConnect&X-Amz-Expires=${seconds}`,
    accessKeyId,
    secretAccessKey,
    ...(sessionToken === undefined ? {} : { sessionToken }),
    service: 'kafka-cluster',
    region,
    datetime: dateOf(nowMs)
      .toISOString()
      .replace(/[:-]|\.\d+/g, ''),
    signQuery: true,
  }).sign()
  // The signature does not cover this parameter.
  url.searchParams.set('User-Agent', 'ottla')
  url.searchParams.sort()
  return Buffer.from(url.href).toString('base64url')
}
