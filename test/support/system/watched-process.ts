import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { TestContext } from 'node:test'

/** Collects the output of a child process, and sends it `signal` after the test. */
export function watchProcess(context: TestContext, child: ChildProcess, signal: NodeJS.Signals = 'SIGKILL') {
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', text => child.emit('text', (output += text)))
  }
  const ended = once(child, 'close').then(([code]) => code as number | null)
  const exited = once(child, 'exit')
  const stop = async (): Promise<void> => {
    child.kill(signal)
    await exited
  }
  context.after(stop)
  /** Waits until the output matches `pattern`, and returns the output. */
  const printed = async (pattern: RegExp): Promise<string> => {
    while (!pattern.test(output)) {
      const next = await Promise.race([once(child, 'text'), ended])
      assert.ok(Array.isArray(next), `ended with ${next} before it printed ${pattern}:\n${output}`)
    }
    return output
  }
  return { child, ended, stop, printed, output: () => output }
}
