/** Runs checks and reports their results. All suites use this module. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Finished, RunOptions } from './process.js'

/** The result of a check. `error` is missing if it passed. */
export interface CheckResult {
  readonly check: string
  readonly tookMs: number
  readonly error?: string
  /** A measurement to print next to the check's name. */
  readonly remark?: string
}

type CleanUp = () => unknown

/** The context that is passed to a suite and to each of its parts. */
export interface SuiteContext {
  /** The addresses of the brokers. Empty until the suite has started some. */
  readonly bootstrap: string
  /** The prefix for all topics, groups and clients of this run. */
  readonly prefix: string
  /** Runs only checks whose name contains this text. Empty: all. */
  readonly match: string
  readonly report: (result: CheckResult) => void
  /** Registers a clean-up for when the part or suite ends, fails or is interrupted. Clean-ups run in reverse order. */
  readonly defer: (cleanUp: CleanUp) => void
  /** Runs one of Kafka's tools by its name. Default: in a new Java process. */
  readonly runTool?: (tool: string, args: readonly string[], options: RunOptions) => Promise<Finished>
}

/** Ends a part after a failed step, which has been reported already. */
class StepFailed extends Error {}

/** The functions that run the clean-ups of all open scopes, oldest scope first. */
const openScopes = new Set<() => Promise<void>>()

/** The checks that have begun and not ended. */
export const openChecks = new Set<{ readonly name: string }>()

/** Runs a check and reports the result. If `body` resolves with a string, the report shows that string as a remark. */
export async function check(context: SuiteContext, name: string, body: () => unknown): Promise<void> {
  if (name.includes(context.match)) await attempt(context, name, body)
}

/**
 * Runs a check that later checks depend on, even if `match` excludes it.
 * If it fails, the rest of the part is skipped.
 */
export async function step(context: SuiteContext, name: string, body: () => unknown): Promise<void> {
  if (!(await attempt(context, name, body))) throw new StepFailed(`the next checks depend on: ${name}`)
}

async function attempt(context: SuiteContext, name: string, body: () => unknown): Promise<boolean> {
  const startedAt = Date.now()
  const open = { name }
  openChecks.add(open)
  try {
    const remark = await body()
    context.report({ check: name, tookMs: Date.now() - startedAt, ...(typeof remark === 'string' ? { remark } : {}) })
    return true
  } catch (error) {
    context.report({ check: name, tookMs: Date.now() - startedAt, error: describeError(error) })
    return false
  } finally {
    openChecks.delete(open)
  }
}

/**
 * Runs `body` as a part of a suite, which has its own clean-ups. If `body` throws, the error is reported as a failed
 * check, and the next part still runs. A non-empty `name` is prefixed to the names of the part's checks.
 */
export async function part<Context extends SuiteContext>(
  parent: Context,
  name: string,
  body: (context: Context) => Promise<unknown>,
): Promise<void> {
  const cleanUps: CleanUp[] = []
  const report = (result: CheckResult) =>
    parent.report(name === '' ? result : { ...result, check: `${name}: ${result.check}` })
  const fail = (check: string, error: unknown) => report({ check, tookMs: 0, error: describeError(error) })
  // After an interrupt, `close` is called twice: by the signal handler, and below when the body ends. Both calls must
  // wait for the same clean-ups, or the process would exit in the middle of one.
  let closing: Promise<void> | undefined
  const close = () => (closing ??= runCleanUps(cleanUps, error => fail('the checks clean up', error)))
  openScopes.add(close)
  try {
    await body({ ...parent, report, defer: cleanUp => cleanUps.push(cleanUp) })
  } catch (error) {
    if (!(error instanceof StepFailed)) fail('the checks run to the end', error)
  }
  await close()
  openScopes.delete(close)
}

/** Runs the clean-ups of all open parts. Called when this process is interrupted. */
export async function cleanUpAllParts(): Promise<void> {
  for (const close of [...openScopes].reverse()) await close()
}

async function runCleanUps(cleanUps: CleanUp[], onError: (error: unknown) => void): Promise<void> {
  for (let cleanUp = cleanUps.pop(); cleanUp !== undefined; cleanUp = cleanUps.pop()) {
    try {
      await cleanUp()
    } catch (error) {
      onError(error)
    }
  }
}

/** Calls `work` for each item in order, with at most `jobs` calls at a time. A generator is read as jobs end. */
export async function inParallel<Item>(
  items: Iterable<Item>,
  jobs: number,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  const waiting = items instanceof Iterator ? items : [...items].values()
  const worker = async () => {
    for (const item of waiting) await work(item)
  }
  await Promise.all(Array.from({ length: Math.max(1, jobs) }, worker))
}

/** Creates a temporary folder that is removed when the current part of the suite ends. */
export function temporaryFolder(context: SuiteContext, name: string): string {
  const folder = mkdtempSync(join(tmpdir(), `ottla-${name}-`))
  context.defer(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))
  return folder
}

/** Prepares an object for a `using` declaration, which then calls its `close` at the end of the block. */
export function closing<T extends { close(): unknown }>(resource: T): T & Disposable {
  return Object.assign(resource, { [Symbol.dispose]: () => void resource.close() })
}

export function describeError(error: unknown): string {
  // A `using` declaration throws this if its block has failed, and then the release fails too.
  if (error instanceof SuppressedError) return [error.suppressed, error.error].map(describeError).join('\n')
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
