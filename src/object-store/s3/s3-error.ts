import { printable } from '../../runtime/text.js'
import type { StoreFailureKind } from '../object-store.js'
import type { HttpAnswer } from './http-client.js'
import { parseXml, textAt } from './xml.js'

/** The error of one request attempt. */
export class S3Error extends Error {
  readonly kind: StoreFailureKind
  /** The S3 error code, such as NoSuchKey, or '' if there is none. */
  readonly code: string
  /** Whether to retry. Some refusals are retried too, and remain refusals if all attempts fail. */
  readonly isTemporary: boolean

  constructor(kind: StoreFailureKind, message: string, code = '', isTemporary = kind === 'unavailable') {
    super(message)
    this.kind = kind
    this.code = code
    this.isTemporary = isTemporary
  }
}

/** The error codes of S3 and STS that are worth a retry, whatever the HTTP status is. */
const PASSING = [
  /^(InternalError|ServiceUnavailable|SlowDown|Throttl|RequestTimeout|IDPCommunicationError)/,
  /^(RequestThrottled|EC2Throttled|TooManyRequests|(Request|Bandwidth)?LimitExceeded|PriorRequestNotComplete)/,
  /^KMS\.(Throttling|KMSInternal|DependencyTimeout|KeyUnavailable)/,
  /^(OperationAborted|ConditionalRequestConflict|BadDigest|InvalidDigest|IncompleteBody)$/,
]
/** The codes with which MinIO and Ceph report a full disk or quota. */
const FULL_CODES = /^(XMinioStorageFull|XMinioAdminBucketQuotaExceeded|QuotaExceeded|InsufficientCapacity)$/
/** Messages that mean "store full" despite a generic error code, as Garage, Backblaze and MinIO send them. */
const FULL_MESSAGES = /quota is reached|storage cap exceeded|no space left/i
const CERTIFICATE_ERRORS = /CERT|UNABLE_TO_VERIFY|ERR_SSL_WRONG_VERSION_NUMBER|^EPROTO$/
const MESSAGE_LENGTH_MAX = 300

export function kindOfCode(code: string, status: number, message = ''): StoreFailureKind {
  if (code === 'NoSuchKey') return 'missing'
  if (status === 507 || FULL_CODES.test(code) || FULL_MESSAGES.test(message)) return 'full'
  // Retry timeouts, throttling and server errors, except 501 (Not Implemented).
  const isPassing = status === 408 || status === 429 || (status >= 500 && status !== 501)
  return isPassing || PASSING.some(pattern => pattern.test(code)) ? 'unavailable' : 'refused'
}

/** Converts an S3 or STS error response to an S3Error. Redacts `secrets`, which a server may echo back. */
export function errorOfAnswer(
  { status, body, proxyNote = '' }: HttpAnswer,
  secrets: readonly (string | undefined)[],
): S3Error {
  const root = parseXml(body.toString())
  const [code = '', message = ''] = ['Code', 'Message'].map(name => textAt(root, name) || textAt(root, 'Error', name))
  const whole = code === '' ? `HTTP status ${status}` : `${code} (${status})${message === '' ? '' : `: ${message}`}`
  const text = secrets.reduce((rest: string, secret) => (secret ? rest.replaceAll(secret, '[hidden]') : rest), whole)
  const kind = kindOfCode(code, status, message)
  // An error in the body of a 200 answer is retried, unless it is known to be permanent.
  const mayPass = status === 200 && kind !== 'full' && !/^(InvalidPart|EntityToo|AccessDenied|NoSuchUpload)/.test(code)
  return new S3Error(mayPass ? 'unavailable' : kind, printable(text.slice(0, MESSAGE_LENGTH_MAX)) + proxyNote, code)
}

export function asS3Error(error: unknown): S3Error {
  if (error instanceof S3Error) return error
  const { code = '', message } = error as NodeJS.ErrnoException
  const text = message === 'aborted' ? 'the connection was closed during the answer' : message.trim() || code
  return new S3Error(CERTIFICATE_ERRORS.test(code) ? 'refused' : 'unavailable', text)
}
