/** Runs test files in one process, one after the other. support/shared-processes.ts writes the scripts that call it. */
import asyncHooks, { type AsyncHook } from 'node:async_hooks'
import { pathToFileURL } from 'node:url'

/** After an uncaught error, a test may wait for something that never happens. The process then ends after this time. */
const GRACE_MS = 60_000

/**
 * Loads a file when the tests and `after` hooks of the previous one have ended. Each file must have a test.
 *
 * node:test follows each promise with an async hook, which takes about a sixth of the time of a test with many
 * promises. We enable that hook only while a file loads, because `describe` needs it. An uncaught error still fails the
 * run, but the report does not name its test. An `after` inside a test runs at the end of the file.
 */
export async function runInTurn(paths: readonly string[]): Promise<void> {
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
      setTimeout(() => process.exit(1), GRACE_MS).unref()
    })
  }
  // Otherwise a `process.exit(0)` would leave out the remaining tests unnoticed.
  const onEarlyExit = () => (process.exitCode ||= 1)
  process.once('exit', onEarlyExit)

  for (current of paths) {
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
  }
  process.off('exit', onEarlyExit)
}
