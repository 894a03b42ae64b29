import { fstatSync } from 'node:fs'

/**
 * Prints a line of output. If writing fails, as on a full disk or a closed pipe, the process reports that on standard
 * error and exits with status 1.
 */
export function say(line: string): void {
  const { stdout } = process
  if (stdout.listenerCount('error') === 0) stdout.on('error', onWriteError)
  stdout.write(`${line}\n`)
}

function onWriteError(error: Error): void {
  process.stderr.write(`ottla: cannot write to standard output: ${error.message}\n`)
  process.exit(1)
}

export function isOutputFile(): boolean {
  try {
    return fstatSync(1).isFile()
  } catch {
    // On Windows, fstat may fail for a console or NUL.
    return false
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** The exit status of all commands for an invalid command line. */
export const USAGE_STATUS = 2

/** Prints why the command failed. Returns the exit status. */
export function complain(lines: readonly string[]): number {
  for (const line of lines) process.stderr.write(`ottla: ${line}\n`)
  return 1
}

/** Prints what is wrong with the command line. Returns the exit status. */
export function complainOfUsage(lines: readonly string[]): number {
  complain(lines)
  return USAGE_STATUS
}
