import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { onSignals } from '../../signals.js'
import { writeCommandConfig } from './node-options.js'
import type { Pod } from './settings.js'

/** Runs another command of `ottla`, and interrupts it when the pod is stopped. Resolves with its exit status. */
export async function runOwnCommand(args: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, [process.argv[1]!, ...args], { stdio: 'inherit' })
  // Forward the pod's stop signal. As PID 1 in its container, this process would ignore SIGTERM without a listener.
  onSignals(['SIGTERM'], () => child.kill('SIGINT'))
  const [status] = (await once(child, 'exit')) as [number | null]
  return status ?? 1
}

/** Builds the backup command. Its arguments come from a file, because Kubernetes expands `$(NAME)` in `args`. */
export function backupCommandOf(pod: Pod): string[] {
  const given = JSON.parse(readFileSync(`${pod.mounts}/settings/backup.json`, 'utf8')) as string[]
  return ['backup', ...given, '--command-config', writeCommandConfig(pod, 'admin')]
}

/** Runs `ottla pod backup` for the chart's CronJob, as the user admin. Resolves with the exit status. */
export function backup(pod: Pod): Promise<number> {
  return runOwnCommand(backupCommandOf(pod))
}
