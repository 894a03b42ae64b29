import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'

/** Starts a program that answers each line of its input with one line. */
export function startDialog(file: string, args: readonly string[]) {
  const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  // Writing fails if the program has ended, which `ask` reports.
  child.stdin.on('error', () => {})
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const ask = async (line: string): Promise<string> => {
    child.stdin.write(`${line}\n`)
    const answer = await answers.next()
    if (answer.done) throw new Error(`the clients failed at "${line}"`)
    return answer.value
  }
  return { ask, close: () => void child.kill() }
}
