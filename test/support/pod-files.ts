import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { writeNodeOptions } from '#src/cli/container/pod/node-options.js'
import type { PodPlacement } from '#src/cli/container/pod/placement.js'
import { Pod, type PodSettings } from '#src/cli/container/pod/settings.js'
import { loadConfig } from '#src/cli/node/load-config.js'
import { scratchFolder, writeInto } from './system/scratch-folder.js'

export const NOWHERE: PodPlacement = { rack: null, external: null }

export const POD_SETTINGS: PodSettings = {
  name: 'shop',
  namespace: 'default',
  domain: 'shop-headless.default.svc.cluster.local',
  replicas: 3,
  paused: [],
  nodeUser: 'node',
  superUsers: [],
  hasAuthority: true,
  hosts: ['shop'],
  logDirs: ['/var/lib/kafka/data/log'],
  options: {},
  logLevel: 'info',
  hasSeed: false,
  rackLabel: null,
  external: null,
  stopWaitSeconds: 300,
  removeArguments: [],
  upgradeWhileDown: [],
  backupIntervalSeconds: 0,
}

/** Writes files as Kubernetes mounts them. The keys are paths such as auth/admin-password. */
export function mount(pod: Pod, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) writeInto(pod.mounts, name, text)
}

/** A pod in a temporary folder, with passwords and two volumes. */
export function temporaryPod(context: Pick<TestContext, 'after'>, settings: Partial<PodSettings> = {}): Pod {
  const folder = scratchFolder(context)
  const pod = new Pod(join(folder, 'mounts'), folder)
  const logDirs = ['data', 'data-1'].map(volume => join(folder, volume, 'log'))
  mount(pod, {
    'settings/pod.json': JSON.stringify({ ...POD_SETTINGS, logDirs, ...settings }),
    'settings/live.json': '{}',
    'auth/admin-password': 'admin-secret',
    'auth/node-password': 'node-secret',
    'auth/metrics-token': 'metrics-secret',
  })
  return pod
}

/** The options of a node of the pod. Throws if the node would refuse them, or warn of them. */
export function configOfPod(pod: Pod, nodeId: number, placement = NOWHERE) {
  const loaded = loadConfig(writeNodeOptions(pod, nodeId, placement), { override: {} })
  const problems = loaded.ok ? loaded.warnings : loaded.lines
  if (!loaded.ok || problems.length > 0) throw new Error(problems.join('\n'))
  return loaded.config
}
