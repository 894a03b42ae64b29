/**
 * Tests that measure memory. In an ordinary process, such a measurement differs from run to run: a compiler thread keeps
 * the objects of the function that it optimizes alive until it is done, other threads free dead buffers some time after
 * a collection, and a collection may discard code that has not run for a while. Each of these tests therefore runs in a
 * process of its own, in which V8 has no such threads and keeps all code.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

const V8_FLAGS = ['--expose-gc', '--predictable', '--no-flush-bytecode']
/** In the process of a test, this environment variable has the name of the test. */
const NAME_VARIABLE = 'OTTLA_HEAP_TEST'
const PASSED = 'the heap test has passed'

/** Like `test`, but runs the current file again in a new process, and only this test of it. */
export function heapTest(name: string, body: () => void | Promise<void>): void {
  // Several test files share a process, so find the calling file in the stack trace.
  const file = fileURLToPath(/file:.*\.test\.js/.exec(new Error().stack!)![0])
  test(name, async () => {
    if (process.env[NAME_VARIABLE] === undefined) return runInOwnProcess(file, name)
    await body()
    console.log(PASSED)
  })
}

function runInOwnProcess(file: string, name: string): void {
  // With NODE_TEST_CONTEXT, the process would report in the binary format of the test runner.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env
  const only = `--test-name-pattern=^${name.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')}$`
  const { status, stdout, stderr } = spawnSync(process.execPath, [...V8_FLAGS, only, file], {
    env: { ...env, [NAME_VARIABLE]: name },
    encoding: 'utf8',
  })
  assert.ok(status === 0 && stdout.includes(PASSED), `${stdout}${stderr}`)
}

/** Collects all garbage and returns the memory that remains. Works only in a `heapTest`. */
export function liveMemory(): NodeJS.MemoryUsage {
  assert.ok(globalThis.gc !== undefined, 'measure memory only in a heapTest')
  // The second collection frees what only the weak callbacks of the first one have released.
  globalThis.gc()
  globalThis.gc()
  return process.memoryUsage()
}

/** Returns the bytes that remain in the heap and in buffers. Works only in a `heapTest`. */
export function heapBytes(): number {
  const { heapUsed, external } = liveMemory()
  return heapUsed + external
}
