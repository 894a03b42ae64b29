import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** Runs a command of `ottla` in a process of its own. Resolves with its exit status. */
export async function runCommand(args: readonly string[], commandConfig: string, stdio: 'inherit' | 'ignore') {
  const words = [process.argv[1]!, ...args, '--command-config', commandConfig]
  const child = spawn(process.execPath, words, { stdio })
  const [status] = (await once(child, 'exit')) as [number | null]
  return status ?? 1
}
