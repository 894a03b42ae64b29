/** The changes in the life of a release. Each begins and ends with a healthy cluster. */

import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { sum } from '#src/base/lists.js'
import { describeEnd, type Finished } from '../../harness/process.js'
import { eventually } from '../../support/wait.js'
import { mostPodsDown } from './disruption.js'
import { featureValues } from './features.js'
import {
  deploy,
  describeCluster,
  describeQuorum,
  helm,
  inNamespace,
  isUp,
  logDirOf,
  NAME,
  NAMESPACE,
  nodePods,
  ottla,
  podName,
  WAIT_MS,
} from './release.js'
import { OTTLA_IMAGE } from './rig/images.js'
import { apply, kubectl } from './rig/kubectl.js'
import { TOPIC } from './writer.js'

export const POLL_MS = 1000
const RETENTION_MS = 123_456_789
/** The values from the first upgrade on. */
const upgraded = {
  image: { repository: OTTLA_IMAGE.repository, tag: OTTLA_IMAGE.nextTag },
  options: { 'log.retention.ms': RETENTION_MS },
  ...featureValues,
}

export async function createNamespace(): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
  await apply([{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE, labels } }])
}

export async function install(): Promise<void> {
  succeeded(await deploy('install', {}))
  await healthy(3)
}

export async function deleteQuorumLeader(): Promise<void> {
  const name = podName((await describeQuorum()).find(({ role }) => role === 'leader')!.node)
  assert.deepEqual(await mostPodsDown(() => inNamespace('delete', 'pod', name).then(() => healthy(3))), [name])
}

export async function evictTwoPods(): Promise<void> {
  const evict = (name: string) => {
    const input = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } })
    return kubectl(['create', '--raw', `/api/v1/namespaces/${NAMESPACE}/pods/${name}/eviction`, '-f', '-'], { input })
  }
  await inNamespace('wait', '--for=jsonpath={.status.disruptionsAllowed}=1', '--timeout=60s', `pdb/${NAME}`)
  const down = await mostPodsDown(async () => {
    await evict(podName(2))
    await assert.rejects(evict(podName(0)), /would violate the pod's disruption budget/)
    await healthy(3)
  })
  assert.deepEqual(down, [podName(2)])
}

/** Node 0 is the hardest case: it has founded the cluster on an empty volume, and must not do that again. */
export async function loseVolume(): Promise<void> {
  const [before, { id }] = [await logDirOf(0), await describeCluster()]
  await inNamespace('delete', 'pvc', `data-${podName(0)}`, '--wait=false')
  await inNamespace('delete', 'pod', podName(0), '--grace-period=1')
  await healthy(3)
  assert.notEqual(await logDirOf(0), before)
  assert.equal((await describeCluster()).id, id)
  await assertHasRecords(0)
}

export async function upgrade(): Promise<void> {
  const down = await mostPodsDown(async () => {
    succeeded(await deploy('upgrade', upgraded))
    await healthy(3)
  })
  assert.equal(down.length, 1, `these pods were down at the same time: ${down}`)
  for (const { metadata, spec } of await nodePods()) {
    assert.equal(spec.containers[0]!.image, `${OTTLA_IMAGE.repository}:${OTTLA_IMAGE.nextTag}`)
    const nodeId = metadata.name.slice(NAME.length + 1)
    const [option] = await ottla<{ value: unknown }[]>('configs', 'list', '--broker', nodeId, 'log.retention.ms')
    assert.equal(Number(option?.value), RETENTION_MS)
  }
}

export async function scaleUp(replicas: number): Promise<void> {
  assert.deepEqual(await mostPodsDown(() => scaleTo(replicas)), [])
  await inNamespace('exec', podName(1), '--', 'ottla', 'cluster', 'balance', '--yes')
  for (const { broker, replicas: count } of (await describeCluster()).brokers) {
    assert.ok(count > 0, `node ${broker} has no replica`)
    await eventually(() => assertHasRecords(broker))
  }
}

export async function refuseScaleDown(): Promise<void> {
  await ottla('topics', 'create', 'wide', '--replication-factor', '4')
  const down = await mostPodsDown(async () => {
    const refused = await deploy('upgrade', { ...upgraded, replicas: 3 })
    assert.match(refused.stderr, /pre-upgrade hooks failed/, describeEnd(refused))
  })
  assert.deepEqual(down, [])
  assert.match(await inNamespace('logs', `job/${NAME}-scale-down`), /wide/)
  await healthy(5)
  await ottla('topics', 'delete', 'wide', '--yes')
  await eventually(async () => assert.doesNotMatch(JSON.stringify(await ottla('topics', 'list')), /wide/))
}

export async function scaleDown(): Promise<void> {
  const countReplicas = async () => sum((await describeCluster()).brokers.map(({ replicas }) => replicas))
  const before = await countReplicas()
  assert.deepEqual(await mostPodsDown(() => scaleTo(3)), [podName(3), podName(4)])
  assert.equal(await countReplicas(), before)
}

export async function uninstall(): Promise<void> {
  succeeded(await helm(['uninstall', NAME]))
  // The grace period is longer than this wait, so pods that wait until it is safe to stop fail here.
  await eventually(async () => assert.equal((await nodePods()).length, 0), 180_000, POLL_MS)
}

export async function reinstall(): Promise<void> {
  const { id, brokers } = await describeCluster()
  await uninstall()
  succeeded(await deploy('install', { ...upgraded, replicas: brokers.length }))
  await healthy(brokers.length)
  assert.equal((await describeCluster()).id, id)
}

async function scaleTo(replicas: number): Promise<void> {
  succeeded(await deploy('upgrade', { ...upgraded, replicas }))
  await healthy(replicas)
}

/** Waits until there are exactly these pods and brokers, with three voters and all replicas in sync. */
export async function healthy(count: number): Promise<void> {
  const ids = [...Array(count).keys()]
  const podsAreUp = async () => {
    const states = (await nodePods()).map(pod => [pod.metadata.name, isUp(pod)])
    assert.deepEqual(
      states,
      ids.map(id => [podName(id), true]),
    )
  }
  await eventually(podsAreUp, WAIT_MS, POLL_MS)
  const clusterIsWhole = async () => {
    const { brokers, health } = await describeCluster()
    assert.deepEqual(
      brokers.map(({ broker, state }) => [broker, state]),
      ids.map(id => [id, 'up']),
    )
    const nodes = await describeQuorum()
    const voters = nodes.filter(({ role, lag }) => role !== 'observer' && lag === 0).map(({ node }) => node)
    assert.deepEqual(voters, [0, 1, 2])
    assert.equal(health, 'ok')
  }
  await eventually(clusterIsWhole, 120_000, POLL_MS)
  for (const { metadata, status } of await nodePods()) {
    for (const { restartCount } of status.containerStatuses!) {
      assert.equal(restartCount, 0, `a container of ${metadata.name} has crashed`)
    }
  }
}

async function assertHasRecords(nodeId: number): Promise<void> {
  const logDir = await logDirOf(nodeId)
  const partitions = readdirSync(logDir).filter(name => new RegExp(`^${TOPIC}-\\d+$`).test(name))
  const sizes = partitions.map(name => statSync(join(logDir, name, `${'0'.repeat(20)}.log`)).size)
  assert.ok(
    sizes.length > 0 && !sizes.includes(0),
    `the segments on the volume of node ${nodeId} have [${sizes}] bytes`,
  )
}

export function succeeded(finished: Finished): void {
  assert.equal(finished.code, 0, `helm ${describeEnd(finished)}`)
}
