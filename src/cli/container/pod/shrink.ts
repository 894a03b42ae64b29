/**
 * `ottla pod shrink`: the Job before an upgrade. It refuses an unsafe rollout, and removes nodes from the cluster
 * before Helm deletes their pods.
 *
 * The chart cannot know in advance whether pods will be deleted, because Helm renders a rollback's hooks long before
 * they run. So the Job runs before every upgrade and asks the cluster. If the cluster is down and no running pod would
 * be deleted, the Job succeeds, so that it does not block an upgrade that repairs the cluster.
 */
import { ascending } from '../../../base/lists.js'
import { poll } from '../../../base/retry.js'
import { registeredBrokers } from '../../../kafka-client/admin/registrations.js'
import { say } from '../../output.js'
import { writeCommandConfig } from './node-options.js'
import { isGone, withClient } from './peers.js'
import { findUpgradeBlocker, surveyPods } from './rollout.js'
import { CONTROLLERS, hostOf, type Pod, type PodSettings } from './settings.js'
import { runOwnCommand } from './subcommands.js'

/** A pod that has just restarted gets this time to become ready, and DNS caches to learn its address. */
const READY_WAIT_MS = 45_000
const READY_POLL_MS = 2000

export interface ShrinkSteps {
  /** The registered brokers, fenced ones included. Rejects if the cluster does not respond. */
  brokers(): Promise<readonly { readonly brokerId: number; readonly host: string }[]>
  isGone(host: string): Promise<boolean>
  /** Resolves with the exit status of `ottla cluster remove`. */
  remove(nodeIds: readonly number[]): Promise<number>
  say(line: string): void
}

/** Removes the nodes whose pods the upgrade will delete. Rejects with a message if the upgrade must not go on. */
export async function removeLeavingNodes(settings: PodSettings, steps: ShrinkSteps): Promise<void> {
  const { name, replicas } = settings
  const brokers = await steps.brokers().catch((error: Error) => error)
  if (brokers instanceof Error) {
    const problem = `the cluster does not respond: ${brokers.message}`
    if (await steps.isGone(hostOf(settings, replicas))) return steps.say(`No running pod leaves, but ${problem}`)
    throw new Error(`${name}-${replicas} would leave with its data, because ${problem}`)
  }
  // Consider only the pods of this StatefulSet. Other brokers stay, whatever their ids are.
  const own = brokers.filter(({ brokerId, host }) => host.startsWith(`${name}-${brokerId}.`))
  const leaving = ascending(own.map(({ brokerId }) => brokerId).filter(id => id >= replicas))
  if (leaving.length === 0) return steps.say('No node leaves.')
  // Never remove a controller. While its pod still runs, it would rejoin the voters automatically, and the quorum would
  // then lose its majority when the pod stops.
  if (leaving[0]! < CONTROLLERS) throw new Error(`a cluster with ${CONTROLLERS} controllers cannot shrink to one node`)
  if ((await steps.remove(leaving)) !== 0) throw new Error(`cannot remove ${leaving.join(', ')}, so all pods stay`)
}

/** Runs `ottla pod shrink`. Resolves with the exit status. */
export async function shrink(pod: Pod): Promise<number> {
  const settings = pod.settings()
  const config = (): string => writeCommandConfig(pod, 'node')
  const remove = (ids: readonly number[]): Promise<number> => {
    const command = ['cluster', 'remove', ...ids.map(String), '--yes', '--command-config', config()]
    return runOwnCommand([...command, ...settings.removeArguments])
  }
  const brokers = async () => withClient(config(), registeredBrokers)
  await expectSafeRollout(pod)
  await removeLeavingNodes(settings, { brokers, isGone, remove, say })
  return 0
}

async function expectSafeRollout(pod: Pod): Promise<void> {
  const settings = pod.settings()
  let blocker: string | null = null
  const isSafe = await poll(READY_WAIT_MS, READY_POLL_MS, async () => {
    blocker = findUpgradeBlocker(settings, await surveyPods(pod, settings.replicas, 'chart'))
    return blocker === null
  })
  if (!isSafe) throw new Error(`the upgrade is refused, and nothing has changed: ${blocker}`)
}
