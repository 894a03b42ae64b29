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
