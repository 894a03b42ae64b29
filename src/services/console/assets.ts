/** Serves the page of the console from the files that web/build.mjs writes. */
import { readdir, readFile } from 'node:fs/promises'
import { extname } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { isSystemEntry } from '#storage/system-entries.js'
import { HttpError } from '../../base/http.js'
import type { HttpRequest, HttpResponse, Route } from '../http/route.js'

/** The paths that serve index.html. They must match AREAS in web/frame/areas.tsx. */
export const PAGE_PATHS = [
  '/',
  '/topics',
  '/messages',
  '/groups',
  '/transactions',
  '/schemas',
  '/configs',
  '/access',
  '/nodes',
  '/timeline',
]
const PAGE = 'index.html'

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
}

const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // Make the browser reject strings passed to DOM APIs such as innerHTML, which guards against XSS.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; '),
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
}

/** Returns the routes for static files. They are public: the files hold no data, and include the sign-in form. */
export function assetRoutes(folder: URL = builtFolder()): Route[] {
  let files: Promise<Map<string, Buffer>> | undefined
  const serve = async (name: string, request: HttpRequest): Promise<HttpResponse> => {
    // Read all files at once, so that upgrading the package under a running node cannot mix two versions.
    files ??= readAll(folder).catch((error: NodeJS.ErrnoException) => {
      files = undefined
      throw error.code === 'ENOENT' ? new HttpError(503, 'the console is not built: run npm run build') : error
    })
    return buildResponse(await files, name, request.header('accept-encoding') ?? '')
  }
  const route = (path: string, handle: Route['handle']): Route => ({ method: 'GET', path, isPublic: true, handle })
  return [
    ...PAGE_PATHS.map(path => route(path, request => serve(PAGE, request))),
    route('/assets/:name', request => serve(request.params.name!, request)),
  ]
}

/** Locates the built page, both from a bundled script in dist/bundle and from the unbundled module in dist/src. */
function builtFolder(): URL {
  return new URL(import.meta.url.endsWith('.cjs') ? 'console/' : '../../../bundle/console/', import.meta.url)
}

async function readAll(folder: URL): Promise<Map<string, Buffer>> {
  const names = (await readdir(folder)).filter(name => !isSystemEntry({ name, isDirectory: false }))
  return new Map(await Promise.all(names.map(async name => [name, await readFile(new URL(name, folder))] as const)))
}

function buildResponse(files: ReadonlyMap<string, Buffer>, name: string, acceptEncoding: string): HttpResponse {
  const accepted = acceptEncoding
    .toLowerCase()
    .split(',')
    .map(entry => entry.split(';').map(part => part.trim()))
    .filter(([, weight = '']) => !/^q=0(\.0*)?$/.test(weight))
  const encoding = ['br', 'gzip'].find(offered => accepted.some(([coding]) => coding === offered))
  const bytes = files.get(`${name}.${encoding === 'br' ? 'br' : 'gz'}`)
  if (bytes === undefined) throw new HttpError(404, 'the console has no such file: reload the page')
  const headers = {
    ...SECURITY_HEADERS,
    'content-type': CONTENT_TYPES[extname(name)]!,
    // Every file but index.html has a content hash in its name, so browsers can cache it forever.
    'cache-control': name === PAGE ? 'no-cache' : 'public, max-age=31536000, immutable',
    vary: 'accept-encoding',
    ...(encoding === undefined ? {} : { 'content-encoding': encoding }),
  }
  return { status: 200, headers, body: [encoding === undefined ? gunzipSync(bytes) : bytes] }
}
