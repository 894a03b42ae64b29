/** Runs test files in one process, one after the other. support/shared-processes.ts writes the scripts that call it. */
import asyncHooks, { type AsyncHook } from 'node:async_hooks'
// Import the real timers, because the tests of the web console replace the global ones.
import { setImmediate, setInterval, setTimeout } from 'node:timers'
import { pathToFileURL } from 'node:url'

/** After an uncaught error or the last test, a process that has not ended within this time fails. */
const GRACE_MS = 60_000

/**
 * Runs test files in sequence. It loads each file after the tests and `after` hooks of the previous file have ended.
 * Each file must contain a test.
 *
 * node:test tracks every promise with an async hook, which takes about a sixth of the time of a test with many
 * promises. We enable that hook only while a file loads, because `describe` needs it. As a result, an uncaught error
 * still fails the run, but the report does not name its test. Also, an `after` hook that is registered inside a test
 * runs at the end of the file.
 */
export async function runInTurn(paths: readonly string[], graceMs = GRACE_MS): Promise<void> {
  const { createHook } = asyncHooks
  let tracking: AsyncHook | undefined
  asyncHooks.createHook = callbacks => {
    const hook = createHook(callbacks)
    tracking ??= hook
    return hook
  }
  const { after, before, test } = await import('node:test')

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
    tracking?.enable()
    await import(pathToFileURL(current).href).catch(error => void test(current, () => Promise.reject(error)))
    tracking?.disable()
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
