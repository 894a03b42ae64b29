import { createHash } from 'node:crypto'
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { compareKeys } from '#src/object-store/keys.js'
import { listenLocally } from '../../harness/ports.js'

export interface MockRequest {
  readonly method: string
  /** As it was sent. */
  readonly path: string
  /** The part of the path after the bucket. */
  readonly key: string
  readonly query: URLSearchParams
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

const escaped = (text: string): string => text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/"/g, '&quot;')
const md5 = (bytes: Buffer): string => createHash('md5').update(bytes).digest('base64')

export function answerError(answer: ServerResponse, status: number, code: string, more = ''): true {
  answer.writeHead(status).end(`<?xml version="1.0"?>\n<Error><Code>${code}</Code>${more}</Error>`)
  return true
}

/** A server on loopback with S3's documented limits and paging. It does not check signatures. */
export class MockS3 {
  readonly objects = new Map<string, Buffer>()
  readonly uploads = new Map<string, { readonly key: string; readonly parts: Map<number, Buffer> }>()
  readonly requests: MockRequest[] = []
  connections = 0
  pageSize = 1000
  endpoint = ''
  /** Sees each request first, and returns true if the bucket must not answer it. */
  intercept: (request: MockRequest, answer: ServerResponse) => unknown = () => false
  close = (): void => {}
  #uploadCount = 0
  /** The headers x-amz-meta-* of each upload, and of the bytes of the object that it became. */
  readonly #metadata = new WeakMap<object, IncomingHttpHeaders>()

  async listen(tls?: { readonly key: string; readonly cert: string }): Promise<this> {
    const serve = (asked: IncomingMessage, answer: ServerResponse): void => {
      // The client may break the connection at any time.
      asked.toArray().then(
        pieces => this.#serve(asked, Buffer.concat(pieces), answer),
        () => {},
      )
    }
    const server = tls === undefined ? createServer(serve) : createSecureServer(tls, serve)
    server.on('connection', () => this.connections++)
    this.endpoint = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${await listenLocally(server)}`
    this.close = () => server.close().closeAllConnections()
    return this
  }

  beginUpload(key: string): string {
    const id = `${String(++this.#uploadCount).padStart(6, '0')}+/=`
    this.uploads.set(id, { key, parts: new Map() })
    return id
  }

  async #serve({ method = '', url: path = '', headers }: IncomingMessage, body: Buffer, answer: ServerResponse) {
    const { pathname, searchParams: query } = new URL(path, 'http://bucket')
    const key = decodeURIComponent(pathname.split('/').slice(2).join('/'))
    const request = { method, path, key, query, headers, body }
    this.requests.push(request)
    if ((await this.intercept(request, answer)) === true) return
    const checksum = headers['content-md5']
    // AWS demands this in a bucket with a default retention of Object Lock.
    if (method === 'PUT' && checksum === undefined) answerError(answer, 400, 'InvalidRequest')
    else if ((body.length > 0 || method === 'PUT') && checksum !== md5(body)) answerError(answer, 400, 'BadDigest')
    else if (query.has('uploadId')) this.#continueUpload(request, answer)
    else if (key === '') this.#onBucket(request, answer)
    else this.#onObject(request, answer)
  }

  #onObject({ method, key, headers, body }: MockRequest, answer: ServerResponse): unknown {
    const encryption = headers['x-amz-server-side-encryption']
    if (encryption !== undefined) answer.setHeader('x-amz-server-side-encryption', encryption)
    if (method === 'POST') {
      const id = this.beginUpload(key)
      const metadata = Object.entries(headers).filter(([name]) => name.startsWith('x-amz-meta-'))
      this.#metadata.set(this.uploads.get(id)!, Object.fromEntries(metadata))
      return answer.end(`<InitiateMultipartUploadResult><UploadId>${id}</UploadId></InitiateMultipartUploadResult>`)
    }
    if (method === 'PUT') this.objects.set(key, body)
    if (method === 'DELETE') this.objects.delete(key)
    if (method !== 'GET' && method !== 'HEAD')
      return answer.writeHead(method === 'PUT' ? 200 : 204, { etag: `"${md5(body)}"` }).end()
    const bytes = this.objects.get(key)
    if (bytes === undefined) return answerError(answer, 404, 'NoSuchKey')
    if (method === 'HEAD')
      return answer.writeHead(200, { ...this.#metadata.get(bytes), 'content-length': String(bytes.length) }).end()
    if (headers.range === undefined) return answer.end(bytes)
    const [first, last] = headers.range.slice('bytes='.length).split('-').map(Number) as [number, number]
    if (first >= bytes.length) return answerError(answer, 416, 'InvalidRange')
    const part = bytes.subarray(first, last + 1)
    return answer
      .writeHead(206, { 'content-range': `bytes ${first}-${first + part.length - 1}/${bytes.length}` })
      .end(part)
  }

  #continueUpload({ method, key, query, body }: MockRequest, answer: ServerResponse): unknown {
    const id = query.get('uploadId')!
    const upload = this.uploads.get(id)
    if (upload?.key !== key) return answerError(answer, 404, 'NoSuchUpload')
    if (method === 'PUT') {
      upload.parts.set(Number(query.get('partNumber')), body)
      return answer.writeHead(200, { etag: `"${md5(body)}"` }).end()
    }
    if (method === 'POST') {
      const listed = [...String(body).matchAll(/<PartNumber>(\d+)<\/PartNumber><ETag>&#34;(.*?)&#34;</g)]
      const parts = listed.map(([, number]) => upload.parts.get(Number(number))!)
      if (parts.some((part, at) => md5(part) !== listed[at]![2])) return answerError(answer, 400, 'InvalidPart')
      if (parts.slice(0, -1).some(part => part.length < 5 * 2 ** 20)) return answerError(answer, 400, 'EntityTooSmall')
      this.objects.set(key, Buffer.concat(parts))
      this.#metadata.set(this.objects.get(key)!, this.#metadata.get(upload) ?? {})
    }
    this.uploads.delete(id)
    return answer.end(method === 'POST' ? '  \n<CompleteMultipartUploadResult/>' : '')
  }

  #onBucket({ query, body }: MockRequest, answer: ServerResponse): unknown {
    if (query.has('delete')) {
      const keys = [...String(body).matchAll(/<Key>(.*?)<\/Key>/g)].map(([, key]) => key!)
      if (keys.length > 1000) return answerError(answer, 400, 'MalformedXML')
      for (const key of keys) this.objects.delete(key.replace(/&#(\d+);/g, (_, code) => String.fromCharCode(code)))
      return answer.end('<DeleteResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"></DeleteResult>')
    }
    const time = new Date().toISOString()
    if (query.has('uploads')) {
      const all = [...this.uploads].map(([id, { key }]) => `${key}\0${id}`)
      const { page, end } = this.#page(all, query, `${query.get('key-marker') ?? ''}\0${query.get('upload-id-marker')}`)
      const entries = page.map(entry => escaped(entry).split('\0'))
      const [key, id] = entries.at(-1) ?? []
      const uploads = entries.map(
        ([key, id]) => `<Upload><Key>${key}</Key><UploadId>${id}</UploadId><Initiated>${time}</Initiated></Upload>`,
      )
      const next = `<NextKeyMarker>${key}</NextKeyMarker><NextUploadIdMarker>${id}</NextUploadIdMarker>`
      return answer.end(`<ListMultipartUploadsResult>${end}${next}${uploads.join('')}</ListMultipartUploadsResult>`)
    }
    const { page, end } = this.#page([...this.objects.keys()], query, query.get('continuation-token') ?? '')
    const contents = page.map(key => {
      const size = this.objects.get(key)!.length
      return `<Contents><Key>${escaped(key)}</Key><LastModified>${time}</LastModified><Size>${size}</Size></Contents>`
    })
    const next = `<NextContinuationToken>${escaped(page.at(-1) ?? '')}</NextContinuationToken>`
    return answer.end(`<ListBucketResult>${end}${next}${contents.join('')}</ListBucketResult>`)
  }

  #page(all: readonly string[], query: URLSearchParams, after: string) {
    const rest = all
      .filter(key => key.startsWith(query.get('prefix')!) && compareKeys(key, after) > 0)
      .sort(compareKeys)
    return { page: rest.slice(0, this.pageSize), end: `<IsTruncated>${rest.length > this.pageSize}</IsTruncated>` }
  }
}
