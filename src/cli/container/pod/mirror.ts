/** `ottla pod mirror`: the container of the chart's mirror. */
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { readCopyStates } from '../../../kafka-client/admin/copy-states.js'
import { mirrorTopicOf } from '../../../kafka-client/admin/mirror-marks.js'
import type { Client } from '../../../kafka-client/client.js'
import { nullIfFailure } from '../../../kafka-client/failure.js'
import { findTopics } from '../../../kafka-client/partitions.js'
import { keepProcessAlive } from '../../../runtime/node/real-time.js'
import { say } from '../../output.js'
import { onSignals } from '../../signals.js'
import { writeCommandConfig } from './node-options.js'
import { withClient } from './peers.js'
import type { Pod } from './settings.js'
import { runOwnCommand } from './subcommands.js'

/** The values under `mirror`. They come from a file, because Kubernetes expands `$(NAME)` in `args`. */
interface MirrorValues {
  readonly source: string
  readonly name: string
  readonly hasSourceConfig: boolean
  readonly arguments: readonly string[]
}

/** Writes the login of the user admin, and builds the command of the mirror. */
export function prepareMirror(pod: Pod) {
  const values = JSON.parse(readFileSync(`${pod.mounts}/settings/mirror.json`, 'utf8')) as MirrorValues
  const { source, name, hasSourceConfig } = values
  const sourceConfig = `${pod.mounts}/source/client.properties`
  if (hasSourceConfig && !existsSync(sourceConfig)) {
    throw new Error('the Secret in mirror.existingSecret has no key client.properties')
  }
  const commandConfig = writeCommandConfig(pod, 'admin')
  const logins = [...(hasSourceConfig ? ['--source-config', sourceConfig] : []), '--command-config', commandConfig]
  return { name, commandConfig, command: ['mirror', source, '--name', name, ...values.arguments, ...logins] }
}

/**
 * Runs the mirror, and resolves with its exit status, so that Kubernetes shows a failure and restarts the container.
 *
 * A promotion also ends the mirror, but then the container stays idle until it is stopped. Otherwise it would fail at
 * each restart, which raises alerts and fails `helm upgrade --wait` in the middle of a failover.
 */
export async function mirror(pod: Pod): Promise<number> {
  const { name, commandConfig, command } = prepareMirror(pod)
  const stopping = new AbortController()
  const stopped = once(stopping.signal, 'abort')
  onSignals(['SIGTERM'], () => stopping.abort())
  const status = await runOwnCommand(command)
  if (stopping.signal.aborted) return status
  if (!(await withClient(commandConfig, client => hasPromotionBegun(client, name)).catch(nullIfFailure))) return status
  say(
    `A promotion has ended the mirror ${name}. To remove this idle pod, upgrade the chart with an empty mirror.source.`,
  )
  await stopped.finally(keepProcessAlive())
  return 0
}

async function hasPromotionBegun(client: Client, name: string): Promise<boolean> {
  const [topic] = await findTopics(client, [mirrorTopicOf(name)])
  return topic !== undefined && (await readCopyStates(client, [topic])).get(topic.name)?.state !== 'mirrored'
}
