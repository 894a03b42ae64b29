/**
 * Exchanges the token of `aws sso login` for credentials, with AWS's SDK. The SDK is large, so this module is loaded
 * on demand. It reads `process.env` and AWS's files by itself, and renews the token in `~/.aws/sso/cache`.
 */
import { fromSSO } from '@aws-sdk/credential-provider-sso'
import { Deadline, Retry, type RetryPolicy } from '../../base/retry.js'
import { wallTime } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { printable } from '../../runtime/text.js'
import type { HttpClient } from './http-client.js'
import { asS3Error, errorOfAnswer, S3Error } from './s3-error.js'

type Sender = Pick<HttpClient, 'send' | 'idleMs'>

interface SdkRequest {
  readonly method: string
  readonly protocol: string
  readonly path: string
  readonly query: Record<string, string>
  readonly headers: Record<string, string>
  readonly body?: Uint8Array
}

/** The path to which the SDK sends the renewal of a token. */
const RENEWAL_PATH = /\/token$/
/** After it has tried to renew a token, the SDK makes no other attempt for this long, and reports it as expired. */
const SDK_PAUSE_MS: Millis = 30_000
const RENEWAL_RETRIES: RetryPolicy = {
  backOff: { firstMs: 100, factor: 2, maxMs: 2000 },
  isTemporary: error => (error as S3Error).isTemporary,
  attemptsMax: 7,
}

/** The last failed renewal of each SSO session. Like the SDK's pause, it applies to the whole process. */
const failedRenewals = new Map<string | undefined, { readonly error: S3Error; readonly atMs: Millis }>()

/** `session` is the profile's sso_session. A profile without one has a token that cannot be renewed. */
export async function loadSsoCredentials(profile: string, session: string | undefined, client: Sender) {
  /** The last request's failure. The SDK drops or rewords it, and we must know whether to try again. */
  let failure: S3Error | undefined

  const handle = async (request: SdkRequest) => {
    const isRenewal = RENEWAL_PATH.test(request.path)
    const attempt = () => send(request, client)
    try {
      // Our callers repeat a failed load, but that repeats no renewal while the SDK pauses. So we repeat it here.
      return await (isRenewal ? new Retry(new Deadline(client.idleMs), RENEWAL_RETRIES).run(attempt) : attempt())
    } catch (error) {
      failure = asS3Error(error)
      if (isRenewal) failedRenewals.set(session, { error: failure, atMs: wallTime() })
      throw failure
    }
  }
  // With `defaults_mode = auto` in the profile, the SDK would ask the instance metadata service for its region.
  const clientConfig = { profile, requestHandler: { handle }, maxAttempts: 1, defaultsMode: 'standard' as const }
  return fromSSO({ profile, ignoreCache: true, clientConfig })().catch(error => {
    // While the SDK pauses, it sends no request. The cause is then the failure that began the pause.
    const renewal = failedRenewals.get(session)
    if (renewal !== undefined && wallTime() - renewal.atMs < SDK_PAUSE_MS) failure ??= renewal.error

    const kind = failure?.kind === 'unavailable' ? 'unavailable' : 'refused'
    const advice = failure && kind === 'refused' ? `; run \`aws sso login --profile ${profile}\`` : ''
    throw new S3Error(kind, printable(`no credentials from AWS SSO: ${(failure ?? error).message}${advice}`))
  })
}

/** Sends a request of the SDK with our client, which brings the timeouts, proxies, CAs and lookups of all others. */
async function send({ method, protocol, path, query, headers, body }: SdkRequest, client: Sender) {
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
    throw asS3Error(error instanceof SyntaxError ? new Error('the answer is not complete JSON') : error)
  }
}
