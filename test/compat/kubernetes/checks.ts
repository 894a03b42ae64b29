import assert from 'node:assert/strict'
import { type SuiteContext, step } from '../../harness/checks.js'
import * as changes from './changes.js'
import { adminKcat, startClientPod } from './client-pod.js'
import { smallestIsrs } from './disruption.js'
import * as features from './features.js'
import { checkLastRelease } from './last-release.js'
import * as mishaps from './mishaps.js'
import { describeNamespace, logDirOf, ottla } from './release.js'
import { PARTITIONS, TOPIC, Writer } from './writer.js'

/** The default of the chart. */
const MIN_ISR = 2

/** Takes three installations through their lives. Each step builds on earlier ones, so a failure ends the run. */
export async function checkChart(context: SuiteContext, folder: string, isUpgradeOnly: boolean): Promise<void> {
  await changes.createNamespace()
  let writer: Writer
  const startWriter = async () => {
    await ottla('topics', 'create', TOPIC, '--partitions', String(PARTITIONS))
    await startClientPod()
    writer = new Writer(await adminKcat())
    await writer.catchUp()
  }
  const underLoad = (change: () => Promise<void>) => async () => {
    await change()
    await writer.catchUp()
    await assertMinIsr()
  }
  const steps: Record<string, () => Promise<void>> = {
    'the notes repair a wrong first install, with a user id as on OpenShift': mishaps.repairFirstInstall,
    'a right upgrade repairs one with a wrong image and one with a wrong option': mishaps.repairWrongUpgrades,
    'while pod 0 is down, an upgrade is refused unless it restarts no pod': mishaps.refuseUpgrade,
    'a rollout that has begun waits for pod 0': mishaps.pauseRollout,
    'with the override, an upgrade repairs pod 0': mishaps.repairByUpgrade,
    'backups run after a Job whose pod never starts': mishaps.outliveStuckBackup,
    'that installation is removed with its volumes': mishaps.removeInstallation,
    'the default values give three nodes': changes.install,
    'pods run without root and read-only, under Pod Security "restricted"': features.checkConfinement,
    'a node can read no private key but its own': features.checkKeys,
    'pods are spread over the zones, which are their racks': features.checkRacks,
    'a client in a pod writes through the Service with TLS, SASL and acks=all': startWriter,
    'clients without TLS, without a login or with a wrong password are refused': features.checkRefusals,
    'the pod of the quorum leader is deleted and returns': underLoad(changes.deleteQuorumLeader),
    'the disruption budget holds a second eviction': underLoad(changes.evictTwoPods),
    'a pod that has lost its volume gets its records and its vote back': underLoad(changes.loseVolume),
    'an upgrade of the image and the options takes one pod down at a time': underLoad(changes.upgrade),
    'a user of the seed writes and reads from outside': () => features.checkOutside(folder),
    'the registry has the schema of the seed, and takes another': features.checkRegistry,
    'the console shows a user the topics that she may see': features.checkConsole,
    'each pod serves metrics for the token': features.checkMetrics,
    'two more pods get data, and no other pod restarts': underLoad(() => changes.scaleUp(5)),
    'scaling below the replication factor of a topic is refused': underLoad(changes.refuseScaleDown),
    'scaling down removes two nodes with all replicas kept': underLoad(changes.scaleDown),
    'a removed pod returns on its old volume, and gets data again': underLoad(() => changes.scaleUp(4)),
    'every record is there once and in order': () => writer.stop().then(() => writer.readBack()),
    'after an uninstall, a new install has the same records and passwords': () =>
      changes.reinstall().then(() => writer.readBack()),
  }
  try {
    await checkLastRelease(context)
    if (isUpgradeOnly) return
    for (const [name, body] of Object.entries(steps)) await step(context, name, body)
  } catch (error) {
    console.log(`\n${await describeNamespace()}`)
    throw error
  }
}

/** Node 1 keeps its volume throughout, so its metadata log has every change of an ISR. */
async function assertMinIsr(): Promise<void> {
  const smallest = smallestIsrs(await logDirOf(1))
  assert.ok(smallest.has(TOPIC))
  assert.deepEqual(
    [...smallest].filter(([, size]) => size < MIN_ISR),
    [],
  )
}
