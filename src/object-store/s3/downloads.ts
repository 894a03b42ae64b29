import type { BucketClient } from './bucket-client.js'
import type { HttpAnswer, HttpHead, Receiver } from './http-client.js'
import { S3Error } from './s3-error.js'

export function getObject(client: BucketClient, key: string, bytesMax: number, signal: AbortSignal): Promise<Buffer> {
  let pieces: Buffer[] = []
  const receive = (head: HttpHead): Receiver => {
    expectFramed(head)
    const tooLarge = (): never => {
      throw new S3Error('damaged', `it has more than the ${bytesMax} bytes that are expected at most`)
    }
    if (Number(head.headers['content-length']) > bytesMax) tooLarge()
    let size = 0
    pieces = []
    return piece => {
      size += piece.length
      if (size > bytesMax) tooLarge()
      pieces.push(piece)
      return true
    }
  }
  const result = (): Buffer => Buffer.concat(pieces)
  return client.request({ method: 'GET', key, answerBytes: Math.min(bytesMax, 2 ** 28), receive, result }, signal)
}

export async function readRange(
  client: BucketClient,
  key: string,
  position: number,
  target: Buffer,
  signal: AbortSignal,
): Promise<number> {
  let count = 0
  /** The number of bytes that the answer should have, or null if it has no Content-Range. */
  let expected: number | null = null
  const receive = (head: HttpHead): Receiver => {
    expectFramed(head)
    const range = /^bytes (\d+)-\d+\/(\d+)$/.exec(head.headers['content-range'] ?? '')
    // A server that ignores the Range header answers 200 with the whole object, which starts at byte 0.
    const start = head.status === 200 && range === null ? 0 : Number(range?.[1])
    if (!(start <= position)) throw new S3Error('unavailable', 'the answer has another range than the request')
    let skip = position - start
    count = 0
    expected = range === null ? null : Math.max(0, Math.min(target.length, Number(range[2]) - position))
    return piece => {
      const skipped = Math.min(skip, piece.length)
      skip -= skipped
      count += piece.copy(target, count, skipped)
      return range !== null || count < target.length
    }
  }
  const result = ({ status, rangeBytes }: HttpAnswer): number => {
    if (rangeBytes !== undefined) return rangeBytes
    if (status === 416) return 0
    if (expected !== null && count !== expected) throw new S3Error('unavailable', 'the answer has too few bytes')
    return count
  }
  const headers = { range: `bytes=${position}-${position + Math.max(1, target.length) - 1}` }
  const range = { position, target }
  return client.request({ method: 'GET', key, headers, answerBytes: target.length, range, receive, result }, signal)
}

/** Requires Content-Length or chunked encoding. Without them, a truncated body would look complete. */
function expectFramed({ headers }: HttpHead): void {
  if (headers['content-length'] === undefined && headers['transfer-encoding'] === undefined) {
    throw new S3Error('unavailable', 'the answer does not tell its length')
  }
}
