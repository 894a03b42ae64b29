import { mapConcurrently } from '../../base/concurrency.js'
import { batches } from '../../base/lists.js'
import { printable } from '../../runtime/text.js'
import { type BucketClient, parseDocument } from './bucket-client.js'
import type { HttpAnswer } from './http-client.js'
import { kindOfCode, S3Error } from './s3-error.js'
import { childrenOf, escapeXml, textAt } from './xml.js'

/** S3's limit for DeleteObjects. */
const KEYS_MAX = 1000

export async function deleteObjects(client: BucketClient, keys: readonly string[], signal: AbortSignal): Promise<void> {
  const deleteOne = (key: string): Promise<void> =>
    client.request({ method: 'DELETE', key, result: () => {} }, signal).catch(ignoring('NoSuchKey'))
  for (const some of batches(keys, KEYS_MAX)) {
    if (some.length === 1 || !(await deleteTogether(client, some, signal))) await mapConcurrently(some, deleteOne)
  }
}

/** Deletes the keys with one DeleteObjects request. Returns false if the server lacks that API. */
async function deleteTogether(client: BucketClient, keys: readonly string[], signal: AbortSignal): Promise<boolean> {
  const objects = keys.map(key => `<Object><Key>${escapeXml(key)}</Key></Object>`)
  const body = Buffer.from(`<Delete><Quiet>true</Quiet>${objects.join('')}</Delete>`)
  const headers = { 'content-type': 'application/xml' }
  const request = { method: 'POST', query: { delete: '' }, headers, body, result: expectAllDeleted }
  return (await client.request(request, signal).catch(ignoring('NotImplemented'))) === true
}

/** Throws if the body reports an error for any key. DeleteObjects answers with status 200 even then. */
function expectAllDeleted(answer: HttpAnswer): true {
  const errors = childrenOf(parseDocument(answer, 'DeleteResult'), 'Error').map(entry => {
    const code = textAt(entry, 'Code')
    const text = `${textAt(entry, 'Key')} was not deleted: ${code}: ${textAt(entry, 'Message').slice(0, 300)}`
    return new S3Error(kindOfCode(code, answer.status), printable(text))
  })
  const failure = errors.find(({ kind }) => kind === 'unavailable') ?? errors.find(({ kind }) => kind !== 'missing')
  if (failure !== undefined) throw failure
  return true
}

export async function abortUpload(
  client: BucketClient,
  { key, id }: { readonly key: string; readonly id: string },
  signal: AbortSignal,
  limits: { readonly attemptsMax?: number } = {},
): Promise<void> {
  const request = { method: 'DELETE', key, query: { uploadId: id }, ...limits, result: () => {} }
  await client.request(request, signal).catch(ignoring('NoSuchUpload', 'NoSuchKey'))
}

function ignoring(...codes: readonly string[]): (error: unknown) => void {
  return error => {
    if (!(error instanceof S3Error && codes.includes(error.code))) throw error
  }
}
