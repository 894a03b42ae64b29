import { spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { logDirectory } from '../../../harness/folders.js'

/** The folder for the logs of the programs of Kubernetes. */
export const daemonLogs = join(logDirectory, 'kubernetes')

/** Starts a program that runs until the PID namespace ends. If it ends earlier, the rig is broken and ends too. */
export function startDaemon(name: string, command: string, args: readonly string[]): void {
  mkdirSync(daemonLogs, { recursive: true })
  const file = join(daemonLogs, `${name}.log`)
  const log = openSync(file, 'w')
  spawn(command, args, { stdio: ['ignore', log, log] }).once('exit', (code, signal) => {
    process.stderr.write(`${name} has ended with ${code ?? signal}: see ${file}\n`)
    process.exit(2)
  })
  closeSync(log)
}

/** Turns `{ name: value }` into `--name=value`. */
export function flags(values: Readonly<Record<string, string | number | boolean>>): string[] {
  return Object.entries(values).map(([name, value]) => `--${name}=${value}`)
}
