import { randomUUID } from 'node:crypto'
import { Limiter } from '#storage/queue/limiter.js'
import { allFinished } from '../../base/concurrency.js'
import { SpareBuffers } from '../../base/spare-buffers.js'
import type { BucketLocation } from '../../config/tiering/store-url.js'
import type { ObjectContent } from '../object-store.js'
import { type BucketClient, parseDocument, type S3Request } from './bucket-client.js'
import { Encryption } from './encryption.js'
import type { HttpAnswer } from './http-client.js'
import { S3Error } from './s3-error.js'
import { escapeXml, textAt } from './xml.js'

const PART_BYTES_DEFAULT = 8 * 1024 * 1024
const PARTS_MAX = 10_000
const PARTS_OF_UPLOAD = 4
/** The most parts that all uploads together hold in memory. */
const PARTS_IN_MEMORY = 8
const HEADERS = { 'content-type': 'application/octet-stream' }
/** A metadata header with a random id, which shows which `put` has written an object. */
const PUT_ID = 'x-amz-meta-ottla-put'
/**
 * The errors after which a multipart upload is restarted. NoSuchUpload means that it was aborted. InvalidPart can mean
 * that a delayed attempt overwrote an encrypted part, which changes the part's ETag.
 */
const SPOILED_UPLOAD = ['NoSuchUpload', 'InvalidPart']

/** Chooses the part size: `wanted`, raised if necessary to stay within S3's limit of 10,000 parts. */
export function partBytesOf(size: number, wanted: number): number {
  return Math.max(wanted, Math.ceil(size / PARTS_MAX))
}

export class Uploads {
  readonly #client: BucketClient
  readonly #partBytes: number
  readonly #encryption: Encryption
  readonly #abandon: (key: string, id: string) => Promise<void>
  readonly #memory = new Limiter(PARTS_IN_MEMORY)
  /** A pool of part buffers, kept while any upload is running. */
  #spare = new SpareBuffers()
  #running = 0

  /** `abandon` aborts a multipart upload that has failed. It must not reject. */
  constructor(client: BucketClient, location: BucketLocation, abandon: (key: string, id: string) => Promise<void>) {
    this.#client = client
    this.#partBytes = location.partBytes ?? PART_BYTES_DEFAULT
    this.#encryption = new Encryption(location)
    this.#abandon = abandon
  }

  async put(key: string, content: Buffer | ObjectContent, signal: AbortSignal): Promise<void> {
    const size = Buffer.isBuffer(content) ? content.length : content.size
    this.#running++
    try {
      if (size > this.#partBytes) await this.#putInParts(key, content, size, signal)
      else await this.#withPart(content, 0, size, signal, body => this.#putWhole(key, body, signal))
    } finally {
      if (--this.#running === 0) this.#spare = new SpareBuffers()
    }
  }

  #putWhole(key: string, body: Buffer, signal: AbortSignal): Promise<void> {
    const headers = { ...HEADERS, ...this.#encryption.headers }
    const result = (answer: HttpAnswer): void => {
      expectTag(answer)
      this.#encryption.expectConfirmed(answer)
    }
    return this.#client.request({ method: 'PUT', key, headers, body, result }, signal)
  }

  async #putInParts(key: string, content: Buffer | ObjectContent, size: number, signal: AbortSignal): Promise<void> {
    try {
      await this.#uploadParts(key, content, size, signal)
    } catch (error) {
      if (!(error instanceof S3Error && SPOILED_UPLOAD.includes(error.code))) throw error
      await this.#uploadParts(key, content, size, signal)
    }
  }

  async #uploadParts(key: string, content: Buffer | ObjectContent, size: number, signal: AbortSignal): Promise<void> {
    const putId = randomUUID()
    const uploadId = await this.#begin(key, putId, signal)
    const partBytes = partBytesOf(size, this.#partBytes)
    const count = Math.ceil(size / partBytes)
    const tags: string[] = []
    let next = 0
    const sendParts = async (): Promise<void> => {
      try {
        for (let index = next++; index < count; index = next++) {
          const query = { partNumber: String(index + 1), uploadId }
          const position = index * partBytes
          const send = (body: Buffer): Promise<string> =>
            this.#continueUpload({ method: 'PUT', key, query, headers: HEADERS, body, result: expectTag }, signal)
          tags[index] = await this.#withPart(content, position, Math.min(partBytes, size - position), signal, send)
        }
      } catch (error) {
        next = count
        throw error
      }
    }
    try {
      // Wait for all parts even after a failure. A part that arrives after we abort the upload could stay in S3.
      await allFinished(Array.from({ length: PARTS_OF_UPLOAD }, sendParts))
      await this.#complete(key, uploadId, tags, signal).catch(async error => {
        if (!(await this.#isStored(key, putId, size, signal))) throw error
      })
    } catch (error) {
      await this.#abandon(key, uploadId)
      throw error
    }
  }

  #begin(key: string, putId: string, signal: AbortSignal): Promise<string> {
    return this.#client.request(
      {
        method: 'POST',
        key,
        query: { uploads: '' },
        headers: { ...HEADERS, ...this.#encryption.headers, [PUT_ID]: putId },
        body: Buffer.alloc(0),
        result: answer =>
          textAt(parseDocument(answer, 'InitiateMultipartUploadResult'), 'UploadId') || lacks('UploadId'),
      },
      signal,
    )
  }

  /**
   * Checks whether this upload's object exists. If the CompleteMultipartUpload response is lost, many servers answer
   * the retry with NoSuchUpload, just as for an aborted upload. We identify the object by its PUT_ID header, because
   * with KMS encryption the ETag is not an MD5 hash.
   */
  #isStored(key: string, putId: string, size: number, signal: AbortSignal): Promise<boolean> {
    const result = ({ headers }: HttpAnswer) => headers[PUT_ID] === putId && Number(headers['content-length']) === size
    return this.#client.request({ method: 'HEAD', key, attemptsMax: 3, result }, signal).catch(() => false)
  }

  async #complete(key: string, uploadId: string, tags: readonly string[], signal: AbortSignal): Promise<void> {
    const parts = tags.map((tag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${escapeXml(tag)}</ETag></Part>`)
    await this.#continueUpload(
      {
        method: 'POST',
        key,
        query: { uploadId },
        headers: { 'content-type': 'application/xml' },
        body: Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`),
        // Extend the time limit, because the server may take minutes to join the parts.
        answerBytes: tags.length * 2 ** 16,
        result: answer => parseDocument(answer, 'CompleteMultipartUploadResult'),
      },
      signal,
    )
  }

  #continueUpload<T>(request: S3Request<T>, signal: AbortSignal): Promise<T> {
    return this.#encryption.continueUpload(more =>
      this.#client.request({ ...request, headers: { ...request.headers, ...more } }, signal),
    )
  }

  #withPart<T>(
    content: Buffer | ObjectContent,
    position: number,
    length: number,
    signal: AbortSignal,
    use: (bytes: Buffer) => Promise<T>,
  ): Promise<T> {
    if (Buffer.isBuffer(content)) return use(content.subarray(position, position + length))
    return this.#memory.runUnlessAborted(signal, async () => {
      const buffer = this.#spare.take(length)
      const bytes = buffer.subarray(0, length)
      if (length > 0) await untilAborted(content.read(position, bytes), signal)
      const result = await use(bytes)
      this.#spare.give(buffer)
      return result
    })
  }
}

/** Waits for `work`, but rejects when the signal aborts, so that a hanging read frees its memory slot. */
function untilAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}

/** Returns the ETag. Throws if there is none, because the endpoint is then not S3 and has stored nothing. */
function expectTag({ headers }: HttpAnswer): string {
  return headers.etag ?? lacks('ETag')
}

function lacks(field: string): never {
  throw new S3Error('refused', `the answer has no ${field}; is the endpoint an S3 server?`)
}
