/** Consumers whose dependency is an HTTP API. All are variants of services/http.mjs. */
import assert from 'node:assert/strict'
import { appendFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import type { Server } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { listenLocally } from '../../harness/ports.js'
import type { Project } from './project.js'

interface StatusCase {
  readonly name: string
  readonly variant: string
  readonly flags: string
  /** The status with which the API refuses every 20th order. With 200, only the body says so. */
  readonly refusal?: number
  /** The first advice of a consumer that must fail. */
  readonly advice?: RegExp
  /** What the report of a consumer that must pass says. */
  readonly says?: RegExp
  /** True if a done command lists the results, so that a missing record may be filtered. */
  readonly mayFilter?: boolean
  /** True if the case also runs without `--long`. */
  readonly isShort?: boolean
}

const ERRORS = '--scenario work-error --outage 1s'
const CRASH = '--scenario commit-crash'
const ANSWERED = /answered 1 request with 503, then all/
const UNTRIED = /Not tried: error responses from API_URL/

export const STATUS_CASES: readonly StatusCase[] = [
  { name: 'a retry after 503 passes', variant: 'retry', flags: ERRORS, says: ANSWERED },
  { name: 'an exit after 503 passes', variant: 'exit', flags: ERRORS, says: ANSWERED },
  {
    name: 'a dead letter after 503 passes',
    variant: 'dead-letter',
    flags: `${ERRORS} --dead-letter dead`,
    says: /with 503, .*refused a dead letter/,
  },
  { name: 'HTTP/2 gets no 503, and passes', variant: 'http2', flags: ERRORS, says: UNTRIED },
  { name: 'an upgraded connection gets no 503, and passes', variant: 'upgrade', flags: ERRORS, says: UNTRIED },
  {
    name: 'an ignored 503 fails',
    variant: 'ignore',
    flags: `${ERRORS} --grace 1s`,
    advice: /503.*Check the status/,
    isShort: true,
  },
  { name: 'giving up after three 503s fails', variant: 'give-up', flags: ERRORS, advice: /503.*gave the record up/ },
  { name: 'giving up after a retried lookup fails', variant: 'look-up-and-give-up', flags: ERRORS, advice: /503/ },
  {
    name: 'an ignored rare 500 is named',
    variant: 'ignore',
    flags: CRASH,
    refusal: 500,
    advice: /status 500.*Check the status/,
  },
  {
    name: 'an ignored rare 500 is not taken for a filter',
    variant: 'ignore',
    flags: CRASH,
    mayFilter: true,
    refusal: 500,
    advice: /status 500.*Check the status/,
  },
  { name: 'a retry after a rare 500 passes', variant: 'retry', flags: CRASH, refusal: 500, says: /PASS/ },
  {
    name: 'an ignored rare 429 is named in concurrent work',
    variant: 'ignore-in-parallel',
    flags: CRASH,
    refusal: 429,
    advice: /status 429.*Check the status/,
  },
  {
    name: 'an ignored rare error in a body is not taken for overtaking',
    variant: 'ignore',
    flags: CRASH,
    refusal: 200,
    advice: /an error that the handler swallows/,
  },
]

export async function checkStatusCase(project: Project, one: StatusCase): Promise<string> {
  const api = createApi(join(project.folder, 'done.txt'), one)
  const env = { API_URL: `http://127.0.0.1:${await listenLocally(api)}` }
  const results = one.mayFilter ? ['--done-command', 'cat done.txt'] : ['--done', 'done.txt']
  const flags = [...results, '--dependency', 'API_URL', ...one.flags.split(' ')]
  const report = await project
    .check(project.commandOf(`http.mjs ${one.variant}`), flags, env)
    .finally(() => api.close())

  const shown = `${report.text}\n${report.output}`
  assert.equal(report.verdict, one.advice === undefined ? 'pass' : 'fail', shown)
  if (one.advice === undefined) assert.match(report.text, one.says!, shown)
  else assert.match(report.advice[0] ?? '', one.advice, shown)
  assert.doesNotMatch(report.advice.join(), /overt/, shown)
  return `${Math.round(report.durationMs / 1000)} s: ${report.counts.written} records, ${report.counts.lost} lost`
}

/** Creates an API that appends the id of each order that it accepts to the file `done`. */
function createApi(done: string, { variant, refusal }: StatusCase): Server {
  let orders = 0
  const handle = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const id = /"id":"(.+)"/.exec(await text(request).catch(() => ''))?.[1]
    const isRefused = id !== undefined && ++orders % 20 === 0 && refusal !== undefined
    if (id !== undefined && !isRefused) appendFileSync(done, `${id}\n`)
    response.statusCode = isRefused ? refusal : 200
    response.end(JSON.stringify({ isRefused }))
  }
  if (variant === 'http2') return createHttp2Server().on('request', handle)
  return createServer(handle).on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: lines\r\n\r\n')
    socket.on('error', () => {}).on('end', () => socket.end())
    socket.on('data', (id: Buffer) => {
      appendFileSync(done, `${id}\n`)
      socket.write('ok')
    })
  })
}
