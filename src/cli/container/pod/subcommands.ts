import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { onSignals } from '../../signals.js'

/** Runs another command of `ottla`, and interrupts it when the pod is stopped. Resolves with its exit status. */
export async function runOwnCommand(args: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, [process.argv[1]!, ...args], { stdio: 'inherit' })
  // Process 1 of a container gets only the signals that it listens for.
  onSignals(['SIGTERM'], () => child.kill('SIGINT'))
  const [status] = (await once(child, 'exit')) as [number | null]
  return status ?? 1
}
