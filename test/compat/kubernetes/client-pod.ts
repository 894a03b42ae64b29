/** A pod with kcat and curl, which uses the cluster through its Services like an application. */
import { type Finished, run } from '../../harness/process.js'
import { inNamespace, NAME, NAMESPACE, secret, WAIT_MS } from './release.js'
import { CLIENT_IMAGE } from './rig/images.js'
import { apply } from './rig/kubectl.js'

export const BOOTSTRAP = `${NAME}.${NAMESPACE}.svc.cluster.local:9092`
/** The certificate of the chart's authority in the pod. */
export const AUTHORITY = '/authority/ca.crt'

export async function startClientPod(): Promise<void> {
  const container = {
    name: 'client',
    image: CLIENT_IMAGE,
    resources: { requests: { cpu: '250m' } },
    volumeMounts: [{ name: 'authority', mountPath: '/authority' }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  }
  const spec = {
    securityContext: { runAsNonRoot: true, runAsUser: 2000, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [container],
    volumes: [{ name: 'authority', configMap: { name: `${NAME}-ca` } }],
  }
  await apply([{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'client', namespace: NAMESPACE }, spec }])
  await inNamespace('wait', '--for=condition=Ready', `--timeout=${WAIT_MS}ms`, 'pod/client')
}

/** The arguments of `kubectl` that run a command in the pod. */
export function execArguments(command: readonly string[]): string[] {
  return ['--namespace', NAMESPACE, 'exec', '--stdin', 'client', '--', ...command]
}

export function inClientPod(command: readonly string[]): Promise<Finished> {
  return run('kubectl', execArguments(command))
}

/** The arguments of kcat for settings of librdkafka. */
export function settings(values: Readonly<Record<string, string>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => ['-X', `${name}=${value}`])
}

export function login(mechanism: string, user: string, password: string, authority = AUTHORITY): string[] {
  const sasl = { 'sasl.mechanism': mechanism, 'sasl.username': user, 'sasl.password': password }
  return settings({ 'security.protocol': 'SASL_SSL', 'ssl.ca.location': authority, ...sasl })
}

/** The beginning of a command that runs kcat as admin. */
export async function adminKcat(): Promise<string[]> {
  return ['kcat', '-b', BOOTSTRAP, '-m', '30', ...login('PLAIN', 'admin', await secret('admin-password'))]
}
