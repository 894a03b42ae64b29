/**
 * Exchanges the token of `aws sso login` for credentials, with AWS's SDK. The SDK is large, so this module is loaded
 * on demand. It reads `process.env` and AWS's files by itself, and renews the token in `~/.aws/sso/cache`.
 */
import { fromSSO } from '@aws-sdk/credential-provider-sso'
import { printable } from '../../runtime/text.js'
import type { HttpClient } from './http-client.js'
import { asS3Error, errorOfAnswer, S3Error } from './s3-error.js'

interface SdkRequest {
  readonly method: string
  readonly protocol: string
  readonly path: string
  readonly query: Record<string, string>
  readonly headers: Record<string, string>
  readonly body?: Uint8Array
}

export async function loadSsoCredentials(profile: string, client: Pick<HttpClient, 'send'>) {
  /** The last request's failure. The SDK drops or rewords it, and we must know whether to try again. */
  let failure: S3Error | undefined

  // Our client brings the timeouts, proxies, certificate authorities and name lookups of all other requests.
  const handle = async ({ method, protocol, path, query, headers, body }: SdkRequest) => {
    try {
      const url = new URL(`${protocol}//${headers.host}${path}`)
      url.search = String(new URLSearchParams(query))
      // `Buffer.from` would make the SDK's own kind of array print a warning.
      const answer = await client.send({ method, url, headers, body: body && Buffer.concat([body]) })
      if (answer.status !== 200) throw errorOfAnswer(answer, [headers['x-amz-sso_bearer_token']])
      JSON.parse(answer.body.toString())
      return { response: { statusCode: 200, headers: {}, body: answer.body } }
    } catch (error) {
      // The message of a syntax error would quote the answer, which has secrets.
      failure = asS3Error(error instanceof SyntaxError ? new Error('the answer is not complete JSON') : error)
      throw failure
    }
  }
  // With `defaults_mode = auto` in the profile, the SDK would ask the instance metadata service for its region.
  const clientConfig = { profile, requestHandler: { handle }, maxAttempts: 1, defaultsMode: 'standard' as const }
  return fromSSO({ profile, ignoreCache: true, clientConfig })().catch(error => {
    const kind = failure?.kind === 'unavailable' ? 'unavailable' : 'refused'
    const advice = failure && kind === 'refused' ? `; run \`aws sso login --profile ${profile}\`` : ''
    throw new S3Error(kind, printable(`no credentials from AWS SSO: ${(failure ?? error).message}${advice}`))
  })
}
