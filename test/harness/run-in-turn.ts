/** Runs test files in one process, one after the other. support/shared-processes.ts writes the scripts that call it. */
import asyncHooks, { type AsyncHook } from 'node:async_hooks'
// The tests of the console replace the global timers.
import { setInterval, setTimeout } from 'node:timers'
import { pathToFileURL } from 'node:url'

/** After an uncaught error or the last test, a process that has not ended within this time fails. */
const GRACE_MS = 60_000

/**
 * Loads a file when the tests and `after` hooks of the previous one have ended. Each file must have a test.
 *
 * node:test follows each promise with an async hook, which takes about a sixth of the time of a test with many
 * promises. We enable that hook only while a file loads, because `describe` needs it. An uncaught error still fails the
 * run, but the report does not name its test. An `after` inside a test runs at the end of the file.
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
  // Otherwise a `process.exit(0)` would leave out the remaining tests unnoticed.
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
    // node:test runs the `after` hooks whenever no test is left, so the first test must wait for the end of the file.
    let startTests = () => {}
    const loaded = new Promise<void>(resolve => (startTests = resolve))
    before(() => loaded)
    tracking?.enable()
    await import(pathToFileURL(current).href).catch(error => void test(current, () => Promise.reject(error)))
    tracking?.disable()
    await new Promise<void>(resolve => {
      // The inner hook comes after those that the tests have added.
      after(() => after(() => resolve()))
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
