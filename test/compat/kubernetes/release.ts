/** The release that the checks install, and what `helm` and `kubectl` tell about it. */
import { join } from 'node:path'
import { type Finished, run } from '../../harness/process.js'
import { projectDirectory } from '../broker.js'
import { OTTLA_IMAGE } from './rig/images.js'
import { kubectl } from './rig/kubectl.js'

export const NAMESPACE = 'shop'
/** The name of the release, and so of its StatefulSet and its Service for clients. */
export const NAME = 'ottla'
export const NODE_SELECTOR = 'app.kubernetes.io/component=node'
/** The limit of each wait. It is reached only after a failure, so it leaves room for a busy machine. */
export const WAIT_MS = 420_000

/** The fields of a pod that the checks read. */
export interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string }
  readonly spec: { readonly nodeName: string; readonly containers: readonly { readonly image: string }[] }
  readonly status: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[]
    readonly containerStatuses?: readonly { readonly restartCount: number }[]
  }
}

export function inNamespace(...args: string[]): Promise<string> {
  return kubectl(['--namespace', NAMESPACE, ...args], { timeoutMs: WAIT_MS })
}

/** Runs `helm` and waits until the objects are ready or gone, unless the arguments say otherwise. */
export function helm([command, ...args]: readonly [string, ...string[]], input = ''): Promise<Finished> {
  const common = ['--namespace', NAMESPACE, '--wait', `--timeout=${WAIT_MS}ms`]
  return run('helm', [command, ...common, ...args], { input, timeoutMs: 2 * WAIT_MS })
}

/** Installs or upgrades the release. Apart from the image, only these values differ from the defaults. */
export function deploy(
  command: 'install' | 'upgrade',
  values: object,
  flags: readonly string[] = [],
): Promise<Finished> {
  const image = { repository: OTTLA_IMAGE.repository, tag: OTTLA_IMAGE.tag }
  const chart = join(projectDirectory, 'deploy', 'helm', 'ottla')
  return helm([command, NAME, chart, '--values', '-', ...flags], JSON.stringify({ image, ...values }))
}

export function podName(nodeId: number): string {
  return `${NAME}-${nodeId}`
}

/** The pods of the nodes, in the order of their ids. */
export async function nodePods(): Promise<Pod[]> {
  return JSON.parse(await inNamespace('get', 'pods', '--selector', NODE_SELECTOR, '--output=json')).items
}

export function isUp({ metadata, status }: Pod): boolean {
  const isReady = status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True')
  return isReady === true && metadata.deletionTimestamp === undefined
}

/** Runs a command of `ottla` in a pod, where it is logged in as admin, and returns its JSON. */
export async function ottla<T>(...args: string[]): Promise<T> {
  return JSON.parse(await inNamespace('exec', podName(1), '--', 'ottla', ...args, '--json'))
}

export function describeCluster() {
  type Broker = { broker: number; state: string; replicas: number; rack: string | null }
  return ottla<{ id: string; health: string; brokers: Broker[] }>('cluster', 'describe')
}

export function describeQuorum() {
  return ottla<{ node: number; role: string; lag: number | null }[]>('cluster', 'quorum')
}

/** A value of the Secret with the generated passwords. */
export async function secret(key: string): Promise<string> {
  const { data } = JSON.parse(await inNamespace('get', 'secret', `${NAME}-auth`, '--output=json'))
  return Buffer.from(data[key], 'base64').toString()
}

/** The folder of this machine that has the log directory of a node. */
export async function logDirOf(nodeId: number): Promise<string> {
  const volume = await inNamespace('get', 'pvc', `data-${podName(nodeId)}`, '--output=jsonpath={.spec.volumeName}')
  return join(await inNamespace('get', 'pv', volume, '--output=jsonpath={.spec.local.path}'), 'log')
}

/** The pods, the latest events and the end of each log, to be printed after a failure. */
export async function describeNamespace(): Promise<string> {
  const attempt = (...args: string[]) => inNamespace(...args, '--request-timeout=20s').catch(String)
  const events = (await attempt('get', 'events', '--sort-by=.lastTimestamp')).split('\n').slice(-50).join('\n')
  const parts = [await attempt('get', 'pods,pvc,jobs,pdb', '--output=wide'), events]
  for (const pod of (await attempt('get', 'pods', '--output=name')).match(/^pod\/\S+$/gm) ?? []) {
    parts.push(`== ${pod}\n${await attempt('logs', pod, '--all-containers', '--ignore-errors', '--tail=40')}`)
    const previous = await inNamespace('logs', pod, '--previous', '--tail=40').catch(() => null)
    if (previous !== null) parts.push(`== ${pod}, before its last restart\n${previous}`)
  }
  return parts.join('\n')
}
