/** `ottla pod backup`: the pod of the chart's CronJob makes one backup as the user admin. */
import { readFileSync } from 'node:fs'
import { writeCommandConfig } from './node-options.js'
import type { Pod } from './settings.js'
import { runOwnCommand } from './subcommands.js'

/** Builds the backup command. Its arguments come from a file, because Kubernetes expands `$(NAME)` in `args`. */
export function backupCommandOf(pod: Pod): string[] {
  const given = JSON.parse(readFileSync(`${pod.mounts}/settings/backup.json`, 'utf8')) as string[]
  return ['backup', ...given, '--command-config', writeCommandConfig(pod, 'admin')]
}

/** Makes one backup. Resolves with the exit status. */
export function backup(pod: Pod): Promise<number> {
  return runOwnCommand(backupCommandOf(pod))
}
