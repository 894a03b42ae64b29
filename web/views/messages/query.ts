/** Converts the URL parameters of the message view to a scan request. The server validates the values. */
import type {
  Cursor,
  Decoding,
  Decodings,
  Position,
  ScanRequest,
  SearchScope,
} from '#src/services/console/api/messages/types.js'
import { links } from '../../ui/index.js'

export const PAGE_SIZE = 50

/** The URL parameter changes that clear the cursor, and so return to the first page. */
export const FIRST_PAGE = { before: null, after: null }

type Start = Pick<ScanRequest, 'direction' | 'cursor' | 'timeMs' | 'offset'>

export interface Query {
  readonly topic: string
  readonly isNewestFirst: boolean
  /** Where the first page starts. */
  readonly origin: Start
  /** Where this page starts. */
  readonly start: Start
  /** Which messages are shown, and how they are decoded. */
  readonly selection: ScanRequest
}

export function parseQuery(params: URLSearchParams, columns: readonly string[]): Query {
  const from = params.get('from') ?? 'newest'
  const origin = originOf(from, Number(params.get('at')))
  return {
    topic: params.get('topic')!,
    isNewestFirst: from === 'newest',
    origin,
    start: pageStartOf(params) ?? origin,
    selection: {
      ...decodingsOf(params),
      partitions: params.get('partition')?.split(',').map(Number),
      search: params.get('search') || undefined,
      scope: (params.get('in') ?? 'all') as SearchScope,
      filter: params.get('filter') || undefined,
      columns: columns.length > 0 ? columns : undefined,
      uncommitted: params.has('uncommitted'),
    },
  }
}

export function isSearch({ selection }: Query): boolean {
  return selection.search !== undefined || selection.filter !== undefined
}

/** Returns the scan request for the first page of results, regardless of which page is shown. */
export function requestOf({ selection, origin }: Query): ScanRequest {
  return { ...selection, ...origin }
}

function originOf(from: string, at: number): Start {
  if (from === 'time') return { direction: 'newer', timeMs: at }
  if (from === 'offset') return { direction: 'newer', offset: at }
  return { direction: from === 'newest' ? 'older' : 'newer' }
}

function pageStartOf(params: URLSearchParams): Start | undefined {
  const cursor = (params.get('before') ?? params.get('after'))
    ?.split('.')
    .map(text => (text === '' ? null : Number.parseInt(text, 36)))
  return cursor && { direction: params.has('before') ? 'older' : 'newer', cursor }
}

export function decodingsOf(params: URLSearchParams): Required<Decodings> {
  return { keyAs: (params.get('keyAs') ?? 'auto') as Decoding, valueAs: (params.get('valueAs') ?? 'auto') as Decoding }
}

/** Encodes a cursor for the URL. Base 36 keeps it short for topics with many partitions. */
export function cursorText(cursor: Cursor): string {
  return cursor.map(offset => offset?.toString(36) ?? '').join('.')
}

export function idOf({ partition, offset }: Position): string {
  return `${partition}-${offset}`
}

/** Returns the permalink of a message, which opens it and lists its partition from that offset on. */
export function linkTo(topic: string, position: Position, { keyAs, valueAs }: Decodings = {}): string {
  const decodings = { keyAs: keyAs !== 'auto' && keyAs, valueAs: valueAs !== 'auto' && valueAs }
  return links.messages(topic, {
    partition: position.partition,
    from: 'offset',
    at: position.offset,
    message: idOf(position),
    ...decodings,
  })
}
