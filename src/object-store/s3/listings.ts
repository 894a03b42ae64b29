import { dateOf, wallTime } from '../../runtime/node/real-time.js'
import type { StoredObject, UnfinishedUpload } from '../object-store.js'
import { type BucketClient, parseDocument } from './bucket-client.js'
import type { HttpAnswer } from './http-client.js'
import { S3Error } from './s3-error.js'
import { childrenOf, textAt, type XmlElement } from './xml.js'

type Query = Readonly<Record<string, string>>

const SEEN_MAX = 10_000
/** When each upload id was first listed. The least recently listed id comes first. */
const firstSeen = new Map<string, number>()

export interface Page<T> {
  /** The entries with their full keys, possibly outside the prefix. An empty page need not be the last. */
  readonly entries: readonly T[]
  /** The parameters that ask for the following page; null after the last one. */
  readonly next: Query | null
}

export type Lister<T> = (client: BucketClient, query: Query, signal: AbortSignal) => Promise<Page<T>>

export const listObjects: Lister<StoredObject> = (client, query, signal) => {
  const result = (answer: HttpAnswer): Page<StoredObject> => {
    const root = parseDocument(answer, 'ListBucketResult')
    const entries = childrenOf(root, 'Contents').map(entry => ({
      key: textAt(entry, 'Key'),
      size: Number(textAt(entry, 'Size')),
      modifiedMs: timeAt(entry, 'LastModified') ?? wallTime(),
    }))
    return { entries, next: nextQuery(root, query, { 'continuation-token': 'NextContinuationToken' }) }
  }
  return client.request({ method: 'GET', query: { 'list-type': '2', ...query }, result }, signal)
}

export const listUploads: Lister<UnfinishedUpload> = (client, query, signal) => {
  const result = (answer: HttpAnswer): Page<UnfinishedUpload> => {
    const root = parseDocument(answer, 'ListMultipartUploadsResult')
    // MinIO treats the prefix as an exact key. List all uploads instead, and let the caller filter them.
    if (answer.headers.server === 'MinIO' && query.prefix !== '') return { entries: [], next: { prefix: '' } }
    const entries = childrenOf(root, 'Upload').map(entry => ({
      key: textAt(entry, 'Key'),
      id: textAt(entry, 'UploadId'),
      startedMs: timeAt(entry, 'Initiated') ?? firstSeenMs(textAt(entry, 'UploadId')),
    }))
    const markers = { 'key-marker': 'NextKeyMarker', 'upload-id-marker': 'NextUploadIdMarker' }
    return { entries, next: nextQuery(root, query, markers) }
  }
  return client.request({ method: 'GET', query: { uploads: '', ...query }, result }, signal)
}

function timeAt(entry: XmlElement, name: string): number | null {
  const timeMs = dateOf(textAt(entry, name)).getTime()
  return timeMs > 0 ? timeMs : null
}

/** Returns when this process first saw an upload. Used as the start time for SeaweedFS, which reports none. */
function firstSeenMs(id: string): number {
  const timeMs = firstSeen.get(id) ?? wallTime()
  firstSeen.delete(id)
  firstSeen.set(id, timeMs)
  // Forgetting an id is safe. The upload then looks newer than it is, which only delays its cleanup.
  if (firstSeen.size > SEEN_MAX) firstSeen.delete(firstSeen.keys().next().value!)
  return timeMs
}

/** Builds the query for the next page, or null at the end. `markers` maps query parameters to XML elements. */
function nextQuery(root: XmlElement, query: Query, markers: Query): Query | null {
  if (textAt(root, 'IsTruncated') !== 'true') return null
  const found = Object.entries(markers).map(([name, element]) => [name, textAt(root, element)] as const)
  const given = found.filter(([, value]) => value !== '')
  if (given.every(([name, value]) => value === query[name])) {
    throw new S3Error('unavailable', 'the listing is incomplete, and the server does not say how it continues')
  }
  return { prefix: query.prefix!, ...Object.fromEntries(given) }
}
