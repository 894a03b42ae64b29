import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { check, type SuiteContext } from '../../harness/checks.js'
import { logDirectory } from '../../harness/folders.js'
import { ALLOWED } from './allowed.js'
import type { Exchange } from './exchange.js'
import { FORMATS, SCRIPT } from './script/chapters.js'

/**
 * Keeps only the type of timestamps. In the chapters of the formats, the same applies to ids: one schema that only one
 * registry accepts would shift all later ones.
 */
function comparable(exchange: Exchange): Exchange {
  const varies = (key: string) => key === 'ts' || (key === 'id' && exchange.chapter in FORMATS)
  return JSON.parse(JSON.stringify(exchange, (key, value) => (varies(key) ? typeof value : value)))
}

function pair(ottla: readonly Exchange[], other: readonly Exchange[]): (readonly [Exchange, Exchange])[] {
  const requests = (exchanges: readonly Exchange[]) => exchanges.map(({ request }) => request)
  assert.deepEqual(requests(ottla), requests(other), 'the script has changed: record the answers again')
  return ottla.map((exchange, index) => [comparable(exchange), comparable(other[index]!)])
}

function describe(ottla: Exchange, other: Exchange): string {
  const text = ({ status, type = '', body }: Exchange) => `${status} ${type} ${JSON.stringify(body)}`
  return `${ottla.request}\n  Ottla: ${text(ottla)}\n  other: ${text(other)}`
}

/** Compares status, media type and body of each answer with those of Confluent's registry. */
export async function checkAnswers(
  context: SuiteContext,
  ottla: readonly Exchange[],
  confluent: readonly Exchange[],
): Promise<void> {
  const differences = pair(ottla, confluent)
    .filter(both => !isDeepStrictEqual(...both))
    .map(both => ({ both, rule: ALLOWED.find(({ covers }) => covers(...both)) }))
  for (const [chapter, steps] of Object.entries(SCRIPT)) {
    const wrong = differences.filter(({ both, rule }) => both[0].chapter === chapter && rule === undefined)
    const error = wrong.map(({ both }) => describe(...both)).join('\n')
    context.report({ check: `answers: ${chapter}, ${steps.length} requests`, tookMs: 0, ...(error ? { error } : {}) })
  }
  const counts = ALLOWED.map(allowed => ({
    ...allowed,
    count: differences.filter(({ rule }) => rule === allowed).length,
  }))
  process.stdout.write(`${ottla.length - differences.length} of ${ottla.length} answers equal Confluent's. Allowed:\n`)
  for (const { count, reason } of counts) process.stdout.write(`${String(count).padStart(6)}  ${reason}\n`)
  await check(context, 'answers: each allowed difference occurs', async () => {
    assert.deepEqual(
      counts.filter(({ count }) => count === 0),
      [],
    )
  })
}

const outcomeOf = ({ status, body }: Exchange) => `${status} ${body?.error_code} ${body?.is_compatible}`

/** Prints how often another registry agrees. Its differences are not failures, because Confluent's answers decide. */
export function printSideBySide(ottla: readonly Exchange[], other: readonly Exchange[]): void {
  const pairs = pair(ottla, other)
  const row = (name: string, ...cells: readonly unknown[]) =>
    process.stdout.write(`${name.padEnd(12)}${cells.map(cell => String(cell).padStart(14)).join('')}\n`)
  row('chapter', 'requests', 'same outcome', 'same answer')
  for (const chapter of [...Object.keys(SCRIPT), 'all']) {
    const own = pairs.filter(([exchange]) => chapter === 'all' || exchange.chapter === chapter)
    const alike = own.filter(([ours, theirs]) => outcomeOf(ours) === outcomeOf(theirs))
    row(chapter, own.length, alike.length, own.filter(both => isDeepStrictEqual(...both)).length)
  }
  const file = join(logDirectory, 'registry-differences.log')
  mkdirSync(logDirectory, { recursive: true })
  writeFileSync(
    file,
    pairs
      .filter(both => !isDeepStrictEqual(...both))
      .map(both => `${describe(...both)}\n`)
      .join(''),
  )
  process.stdout.write(`outcome: status, error code and compatibility verdict; all differences: ${file}\n`)
}
