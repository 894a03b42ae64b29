import { spawn } from 'node:child_process'
import { stripVTControlCharacters } from 'node:util'
import { shown } from '../../base/place.js'
import { now, startTimer } from '../../runtime/node/real-time.js'
import type { CheckPlan } from './check-plan.js'

const OUTPUT_LENGTH_MAX = 64 * 1024 * 1024
const ERRORS_LENGTH_MAX = 4096
const WATCH_MS = 100

/**
 * Runs the user's `doneCommand` in a shell, and returns its output. Rejects with TypeError if the command fails. The
 * command gets the real addresses of the dependencies, so no fault of the check hits it.
 */
export function runDoneCommand({ doneCommand, cwd, env, timeoutMs, signal }: CheckPlan): Promise<string> {
  return new Promise((resolve, reject) => {
    const detached = process.platform !== 'win32'
    const options = { shell: true, cwd, env: { ...process.env, ...env }, detached }
    const child = spawn(doneCommand!, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
    const deadline = now() + timeoutMs
    let [output, errors] = ['', '']

    const fail = (reason: string): void => {
      cancelWatch()
      const lines = stripVTControlCharacters(errors)
        .split('\n')
        .filter(line => line.trim() !== '')
      const quoted = lines.find(line => /error:|fatal:/i.test(line)) ?? lines.at(-1)
      reject(new TypeError(`check.doneCommand: the command ${reason}${quoted ? `: ${shown(quoted.trim())}` : ''}`))
    }
    const kill = (reason: string): void => {
      fail(reason)
      for (const stream of [child.stdout, child.stderr]) stream.destroy()
      try {
        process.kill(detached ? -child.pid! : child.pid!, 'SIGKILL')
      } catch {
        // The command has just ended.
      }
    }
    const watch = (): void => {
      if (signal?.aborted || now() >= deadline) kill(`did not end within ${timeoutMs / 1000} s`)
      else cancelWatch = startTimer(WATCH_MS, watch)
    }
    let cancelWatch = startTimer(WATCH_MS, watch)

    child.stdout.setEncoding('utf8').on('data', text => {
      output += text
      if (output.length > OUTPUT_LENGTH_MAX) kill('printed more than 64 MiB')
    })
    child.stderr.setEncoding('utf8').on('data', text => {
      errors = (errors + text).slice(-ERRORS_LENGTH_MAX)
    })
    child.on('error', error => fail(`cannot start (${error.message})`))
    child.on('close', (status, killer) => {
      cancelWatch()
      if (status === 0) resolve(output)
      else fail(`ended with ${killer ?? `status ${status}`}`)
    })
  })
}
