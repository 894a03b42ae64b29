import type { BucketLocation } from '../../config/tiering/store-url.js'
import type { HttpAnswer } from './http-client.js'
import { S3Error } from './s3-error.js'

type Headers = Readonly<Record<string, string>>

const HEADER = 'x-amz-server-side-encryption'

/** Requests server-side encryption of new objects, if the store URL enables it. Reads need no headers. */
export class Encryption {
  /** The encryption headers to send with PutObject and CreateMultipartUpload. */
  readonly headers: Headers
  #isDemandedForParts = false

  constructor({ encryption, kmsKeyId }: BucketLocation) {
    this.headers = {
      ...(encryption === undefined ? {} : { [HEADER]: encryption }),
      ...(kmsKeyId === undefined ? {} : { [`${HEADER}-aws-kms-key-id`]: kmsKeyId }),
    }
  }

  /** Checks that the PutObject response confirms encryption, because some servers ignore the header. */
  expectConfirmed(answer: HttpAnswer): void {
    if (HEADER in this.headers && answer.headers[HEADER] === undefined) {
      throw new S3Error('refused', `the server does not confirm the encryption with sse=${this.headers[HEADER]}`)
    }
  }

  /**
   * Sends a part or the completion of an upload. AWS refuses encryption headers in these requests, but a MinIO policy
   * may demand them. So the headers are added only after a request without them was denied.
   */
  async continueUpload<T>(send: (headers: Headers) => Promise<T>): Promise<T> {
    if (this.#isDemandedForParts) return send(this.headers)
    try {
      return await send({})
    } catch (denial) {
      if (!(HEADER in this.headers && isRefusal(denial) && denial.code === 'AccessDenied')) throw denial
      const result = await send(this.headers).catch(error => {
        throw isRefusal(error) ? denial : error
      })
      this.#isDemandedForParts = true
      return result
    }
  }
}

function isRefusal(error: unknown): error is S3Error {
  return error instanceof S3Error && error.kind === 'refused'
}
