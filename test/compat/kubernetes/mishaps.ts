/** Wrong values and pods that are down. Some steps cause an outage, so they have an installation without a writer. */

import assert from 'node:assert/strict'
import { describeEnd, type Finished } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { healthy, POLL_MS, succeeded, uninstall } from './changes.js'
import { mostPodsDown } from './disruption.js'
import { deploy, helm, inNamespace, isUp, NAME, nodePods, ottla, podName, secret, WAIT_MS } from './release.js'
import { OTTLA_IMAGE } from './rig/images.js'
import { kubectl } from './rig/kubectl.js'

const NO_WAIT = ['--wait=hookOnly']
const OPENSHIFT_ID = 1_000_680_000
const right = {
  podSecurityContext: { runAsUser: OPENSHIFT_ID, runAsGroup: null, fsGroup: OPENSHIFT_ID },
  shutdown: { safeWaitSeconds: 20 },
}
const wrongImage = { ...right, image: { repository: OTTLA_IMAGE.repository, tag: 'mistyped', pullPolicy: 'Never' } }
const wrongOption = { ...right, options: { 'num.partitions': 'many' } }
/** Lets pod 0 run on its cordoned Kubernetes node. */
const repaired = { ...right, tolerations: [{ key: 'node.kubernetes.io/unschedulable', operator: 'Exists' }] }

export async function repairFirstInstall(): Promise<void> {
  succeeded(await deploy('install', wrongImage, NO_WAIT))
  await expectOutput(['get', 'pods'], /(ErrImageNeverPull.*){3}/s)
  const upgrade = await deploy('upgrade', right, NO_WAIT)
  await expectOutput(['logs', podName(2)], /delete those pods/)
  await followNotes(upgrade, 'only if no pod is ready')
  await healthy(3)
  const status = await inNamespace('exec', podName(0), '--', 'cat', '/proc/1/status')
  assert.match(status, new RegExp(`^Uid:\\s+${OPENSHIFT_ID}\\s.*\\nGid:\\s+0\\s`, 'm'))
  await ottla('topics', 'create', 'notes')
}

export async function repairWrongUpgrades(): Promise<void> {
  const down = await mostPodsDown(async () => {
    const stuck = await deploy('upgrade', wrongImage, ['--timeout=10s'])
    assert.match(stuck.stderr, /pre-upgrade hooks failed/, describeEnd(stuck))
    succeeded(await deploy('upgrade', wrongOption, NO_WAIT))
    await expectOutput(['logs', podName(2)], /num\.partitions.*many/)
    succeeded(await deploy('upgrade', right))
    await healthy(3)
  })
  assert.deepEqual(down, [podName(2)])
}

/** Leaves pod 0 down: its volume ties it to a cordoned Kubernetes node. */
export async function refuseUpgrade(): Promise<void> {
  const down = await mostPodsDown(async () => {
    const revision = await inNamespace('get', 'secrets', '-l', 'status=deployed', '-o=jsonpath={..labels.version}')
    await kubectl(['cordon', (await nodePods())[0]!.spec.nodeName])
    await inNamespace('delete', 'pod', podName(0))
    const refused = await deploy('upgrade', repaired, NO_WAIT)
    assert.notEqual(refused.code, 0, describeEnd(refused))
    assert.match(refused.stderr, /would stop ottla-2 while ottla-0 is not ready.*upgradeWhileDown=\{0\}/)
    // These two restart no pod.
    succeeded(await deploy('upgrade', { ...right, paused: [7] }, NO_WAIT))
    succeeded(await helm(['rollback', NAME, revision, ...NO_WAIT]))
  })
  assert.deepEqual(down, [podName(0)])
}

/** No Job precedes this rollout, so it gets into the same state as one during which pod 0 fails. */
export async function pauseRollout(): Promise<void> {
  const before = (await nodePods())[1]!.metadata.uid
  await inNamespace('rollout', 'restart', `statefulset/${NAME}`)
  await expectOutput(['logs', podName(2)], /pause the rollout: Kubernetes would stop ottla-1 while ottla-0/)
  await ottla('topics', 'create', 'during-the-pause', '--replication-factor', '2')
  assert.match(await fetchInPod(2, '/readyz?in-sync'), /rollout-paused/)
  await eventually(async () => assert.deepEqual((await nodePods()).map(isUp), [false, true, false]), 60_000, POLL_MS)
  assert.equal((await nodePods())[1]!.metadata.uid, before)
}

export async function repairByUpgrade(): Promise<void> {
  await followNotes(await deploy('upgrade', { ...repaired, upgradeWhileDown: [0] }, NO_WAIT), 'If this upgrade repairs')
  await inNamespace('rollout', 'status', `statefulset/${NAME}`)
  await healthy(3)
  await kubectl(['uncordon', (await nodePods())[0]!.spec.nodeName])
}

export async function outliveStuckBackup(): Promise<void> {
  const backup = {
    url: '/backups',
    schedule: '* * * * *',
    extraVolumes: [{ name: 'backups', emptyDir: {} }],
    extraVolumeMounts: [{ name: 'backups', mountPath: '/backups' }],
  }
  const mistyped = { ...backup, url: 's3://backups', existingSecret: 'mistyped', timeoutSeconds: 50 }
  const down = await mostPodsDown(async () => {
    succeeded(await deploy('upgrade', { ...repaired, backup: mistyped }))
    await expectOutput(['get', 'pods'], /-backup-.*CreateContainerConfigError/)
    succeeded(await deploy('upgrade', { ...repaired, backup }))
    await expectOutput(['get', 'jobs'], /-backup-\d+ +Failed.*-backup-\d+ +Complete/s)
  })
  assert.deepEqual(down, [])
  const hasMetricsOfAlert = async () => {
    const metrics = (await Promise.all([0, 1, 2].map(id => fetchInPod(id, '/metrics')))).join('')
    assert.match(metrics, /^ottla_backup_expected_interval_seconds 3600$/m)
    assert.match(metrics, /^ottla_backup_completed_timestamp_seconds\{/m)
  }
  await eventually(hasMetricsOfAlert, WAIT_MS, POLL_MS)
}

export async function removeInstallation(): Promise<void> {
  await uninstall()
  await inNamespace('delete', 'pvc,secrets', '--all')
}

function expectOutput(args: readonly string[], pattern: RegExp): Promise<void> {
  return eventually(async () => assert.match(await inNamespace(...args), pattern), WAIT_MS, POLL_MS)
}

/** Runs the first command that the chart's notes print after some words. */
async function followNotes(upgrade: Finished, words: string): Promise<void> {
  succeeded(upgrade)
  const command = upgrade.stdout.split(words)[1]?.match(/^ {2}kubectl (.*)/m)?.[1]
  await kubectl((command ?? assert.fail(upgrade.stdout)).split(' '), { timeoutMs: WAIT_MS })
}

async function fetchInPod(nodeId: number, path: string): Promise<string> {
  const options = JSON.stringify({ headers: { authorization: `Bearer ${await secret('metrics-token')}` } })
  const script = `fetch('http://127.0.0.1:9404${path}', ${options}).then(response => response.text()).then(console.log)`
  return inNamespace('exec', podName(nodeId), '--', 'node', '--eval', script)
}
