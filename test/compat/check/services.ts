/** Services without test code. Each file in services/ has a variant with a bug, and a variant with the fix. */
import assert from 'node:assert/strict'
import type { Databases } from './databases.js'
import type { Project } from './project.js'

interface Pair {
  readonly file: string
  readonly bug: string
  readonly fix: string
  /** The first advice for the bug must match this. */
  readonly advice: RegExp
  /** True if the service writes to the topic `receipts` instead of PostgreSQL. */
  readonly isPipeline?: boolean
  /** True if the service gives no result for some records, on purpose. */
  readonly filters?: boolean
  /** True if the pair also runs without `--long`. */
  readonly isShort?: boolean
}

const OVERTAKING = /overt/i
const SWALLOWED_ERROR = /error/
const MISSING_FLUSH = /flush/i
const EARLY_COMMIT = /after the work/
const SHUTDOWN = /shutdown/

export const PAIRS: readonly Pair[] = [
  { file: 'pool.mjs', bug: 'own-offset', fix: 'watermark', advice: OVERTAKING, isShort: true },
  { file: 'errors.mjs', bug: 'swallow', fix: 'rethrow', advice: SWALLOWED_ERROR },
  { file: 'buffer.mjs', bug: 'timer', fix: 'flush', advice: MISSING_FLUSH },
  { file: 'shutdown.mjs', bug: 'auto-resolve', fix: 'resolve-each', advice: SHUTDOWN },
  { file: 'errors.py', bug: 'swallow', fix: 'seek', advice: SWALLOWED_ERROR },
  { file: 'commit.py', bug: 'before', fix: 'after', advice: EARLY_COMMIT },
  { file: 'batch.py', bug: 'drop', fix: 'retry', advice: SWALLOWED_ERROR },
  { file: 'shutdown.py', bug: 'abandon', fix: 'drain', advice: SHUTDOWN },
  {
    file: 'filter.py',
    bug: 'ignore',
    fix: 'exit',
    advice: SWALLOWED_ERROR,
    isPipeline: true,
    filters: true,
    isShort: true,
  },
  { file: 'forward.py', bug: 'poll', fix: 'flush', advice: MISSING_FLUSH, isPipeline: true },
  { file: 'franz_pool.go', bug: 'own-offset', fix: 'barrier', advice: OVERTAKING },
  { file: 'sarama_pool.go', bug: 'own-offset', fix: 'in-order', advice: OVERTAKING },
  { file: 'sarama_errors.go', bug: 'swallow', fix: 'retry', advice: SWALLOWED_ERROR },
  { file: 'kafkago_commit.go', bug: 'read', fix: 'fetch', advice: EARLY_COMMIT },
  { file: 'kafkago_errors.go', bug: 'skip', fix: 'exit', advice: SWALLOWED_ERROR },
  { file: 'Pool.java', bug: 'own-offset', fix: 'barrier', advice: OVERTAKING },
  { file: 'Batch.java', bug: 'drop', fix: 'seek', advice: SWALLOWED_ERROR },
]

const DONE_COMMAND = 'psql "$DATABASE_URL" -Atc "select id from charges"'
export const WITH_DATABASE = ['--dependency', 'DATABASE_URL', '--done-command', DONE_COMMAND]

/** Checks one variant of a pair, and asserts the verdict and the first advice. Returns a remark for the report. */
export async function checkService(
  project: Project,
  databases: Databases,
  pair: Pair,
  variant: string,
): Promise<string> {
  const command = project.commandOf(`${pair.file} ${variant}`)
  const report = pair.isPipeline
    ? await project.check(command, `--output receipts${pair.filters ? ' --filter' : ''}`)
    : await databases.use(env => project.check(command, WITH_DATABASE, env))
  const shown = `${report.text}\n${report.output}`
  const { written, lost } = report.counts
  assert.equal(report.verdict, variant === pair.fix ? 'pass' : 'fail', shown)
  if (variant === pair.bug) {
    assert.ok(lost > 0, shown)
    assert.match(report.advice[0] ?? '', pair.advice, `the first advice does not match ${pair.advice}\n${shown}`)
  }
  const failed = report.scenarios.find(({ verdict }) => verdict === 'fail')
  const where = failed === undefined ? '' : ` in ${failed.name}`
  return `${Math.round(report.durationMs / 1000)} s: ${written} records, ${lost} lost${where}`
}
