import assert from 'node:assert/strict'
import { test } from 'node:test'
import { run } from './process.js'

/** Runs a suite whose first check passes, and which then runs `rest`. */
function runSuite(rest: string, ...args: string[]) {
  const script = `
    import { check, step } from './dist/test/harness/checks.js'
    import { MATCH } from './dist/test/harness/flags.js'
    import { defineSuite } from './dist/test/harness/suite.js'
    const run = async context => {
      context.defer(() => console.log('cleaned up'))
      await step(context, 'first', () => {})
      ${rest}
    }
    await defineSuite({ about: '', flags: { match: MATCH }, run })('suite', ${JSON.stringify(args)})`
  return run(process.execPath, ['--input-type=module', '-e', script])
}

test('a suite passes only if it comes to its end, and all its checks do', async () => {
  const cases: [string, number, RegExp, ...string[]][] = [
    ['', 0, /1 passed, 0 failed/],
    ['await check(context, "exits", () => process.exit(0))', 1, /ended early\s+in: exits/],
    ['void check(context, "forgotten", () => new Promise(() => {}))', 1, /FAIL forgotten/],
    ['void Promise.reject(new Error("lost"))', 1, /FAIL no error is left uncaught.*\s+Error: lost/],
    ['await new Promise(() => setTimeout(() => { throw new Error("late") }))', 1, /late[\s\S]*cleaned up/],
    ['', 1, /no check has "typo"/, '--match', 'typo'],
  ]
  for (const [rest, status, pattern, ...args] of cases) {
    const { code, stdout, stderr } = await runSuite(rest, ...args)
    assert.match(stdout + stderr, pattern)
    assert.equal(code, status, rest)
  }
})
