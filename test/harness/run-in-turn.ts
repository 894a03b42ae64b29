/** Runs test files in one process, one after the other. support/shared-processes.ts writes the scripts that call it. */
import { after, before, type TestContext, test } from 'node:test'
// Import the real timers, because the tests of the web console replace the global ones.
import { setImmediate, setInterval, setTimeout } from 'node:timers'
import { pathToFileURL } from 'node:url'

/** After an uncaught error or the last test, a process that has not ended within this time fails. */
const GRACE_MS = 60_000

/**
 * Runs test files in sequence. It loads each file after the tests and `after` hooks of the previous file have ended.
 * Each file must contain a test.
 */
export async function runInTurn(paths: readonly string[], graceMs = GRACE_MS): Promise<void> {
  before(context => forgetFinishedHooks(context as TestContext))

  let current = ''
  for (const event of ['uncaughtException', 'unhandledRejection']) {
    process.on(event, error => {
      console.error(`${event} during ${current}:`, error)
      process.exitCode = 1
      setTimeout(() => process.exit(1), graceMs).unref()
    })
  }
  // Treat an early exit as a failure. Otherwise a `process.exit(0)` would silently skip the remaining tests.
  const onEarlyExit = () => (process.exitCode ||= 1)
  process.once('exit', onEarlyExit)

  const stall = setInterval(
    () => console.error(`${current} has not ended yet. The process has ${process.getActiveResourcesInfo()}.`),
    5 * graceMs,
  ).unref()

  const suspects: string[] = []
  for (current of paths) {
    stall.refresh()
    const earlier = new Set(process.getActiveResourcesInfo())
    // Hold back the first test until the whole file has loaded:
    // node:test runs `after` hooks as soon as no test is left.
    let startTests = () => {}
    const loaded = new Promise<void>(resolve => (startTests = resolve))
    before(() => loaded)
    await import(pathToFileURL(current).href).catch(error => void test(current, () => Promise.reject(error)))
    await new Promise<void>(resolve => {
      // The nested hook is registered last, so it runs after all `after` hooks that the tests have added.
      // Let node:test leave its loop over these hooks, or it would run those of the next file too.
      after(() => after(() => void setImmediate(resolve)))
      startTests()
    })
    const added = process.getActiveResourcesInfo().filter(kind => !earlier.has(kind))
    if (added.length > 0) suspects.push(`${current}: ${added}`)
  }
  stall.close()
  process.off('exit', onEarlyExit)
  setTimeout(() => {
    console.error(
      `The process still has ${process.getActiveResourcesInfo()}. These files left something open:`,
      suspects,
    )
    process.exit(1)
  }, graceMs).unref()
}

/**
 * node:test keeps each test with its hooks until the process ends, and an `after` hook usually refers to a whole
 * cluster. Each full garbage collection would visit the clusters of all earlier tests.
 */
function forgetFinishedHooks(context: TestContext): void {
  const prototype: TestContext = Object.getPrototypeOf(context)
  const { after } = prototype
  prototype.after = function (hook, options) {
    // A hook with a second parameter expects a callback.
    if (hook === undefined || hook.length > 1) return after.call(this, hook, options)
    const held = [hook as (context: TestContext) => unknown]
    after.call(this, context => held.pop()?.(context as TestContext), options)
  }
}
