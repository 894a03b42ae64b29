import assert from 'node:assert/strict'
import { clusterDns, createVolumes } from './add-ons.js'
import { cgroupsOf } from './cgroups.js'
import { startControlPlane } from './control-plane.js'
import { importImages } from './images.js'
import { apply, kubectl } from './kubectl.js'
import { workers } from './layout.js'
import { createNetwork } from './network.js'
import { startWorker } from './worker.js'

/** Starts Kubernetes in the namespaces that `runIsolated` has made. It ends with this process. */
export async function startKubernetes(folder: string): Promise<void> {
  assert.equal(process.ppid, 1, 'the rig must run in its own namespaces: use npm run compat -- kubernetes')
  await createNetwork()
  await startControlPlane(folder)
  await Promise.all(workers.map(worker => startWorker(folder, cgroupsOf(folder), worker)))
  await importImages(folder)
  await apply([...createVolumes(folder), ...clusterDns()])
  const nodes = workers.map(({ name }) => `node/${name}`)
  await kubectl(['wait', '--for=create', '--timeout=100s', ...nodes])
  await kubectl(['wait', '--for=condition=Ready', '--timeout=100s', ...nodes])
  await kubectl(['rollout', 'status', '--namespace=kube-system', '--timeout=100s', 'deployment/coredns'])
}
