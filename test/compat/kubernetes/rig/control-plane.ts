import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../../support/wait.js'
import { flags, startDaemon } from './daemon.js'
import { kubectl } from './kubectl.js'
import { API_SERVER, CONTROL_ADDRESS, filesOf, SERVICE_RANGE } from './layout.js'

/**
 * Starts etcd, the API server, the controller manager and the scheduler. The programs of Kubernetes and the checks share
 * the token of an administrator. Pods have only the rights that RBAC gives their service accounts.
 */
export async function startControlPlane(folder: string): Promise<void> {
  const { kubeconfig } = filesOf(folder)
  const [tokens, key] = [join(folder, 'tokens.csv'), join(folder, 'service-accounts.key')]
  // The API server writes this file, with a certificate for its addresses and the authority that signed it.
  const authority = join(folder, 'certificates', 'apiserver.crt')
  const token = randomUUID()
  writeFileSync(tokens, `${token},admin,admin,system:masters\n`)
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  writeFileSync(key, privateKey.export({ type: 'pkcs1', format: 'pem' }))
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'rig', cluster: { server: API_SERVER, 'certificate-authority': authority } }],
    users: [{ name: 'admin', user: { token } }],
    contexts: [{ name: 'rig', context: { cluster: 'rig', user: 'admin' } }],
    'current-context': 'rig',
  }
  writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 })

  startDaemon('etcd', 'etcd', flags({ 'data-dir': join(folder, 'etcd'), 'unsafe-no-fsync': true }))
  const apiServer = {
    'etcd-servers': 'http://127.0.0.1:2379',
    'advertise-address': CONTROL_ADDRESS,
    'cert-dir': join(folder, 'certificates'),
    'token-auth-file': tokens,
    'authorization-mode': 'RBAC',
    'service-cluster-ip-range': SERVICE_RANGE,
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'kubelet-preferred-address-types': 'InternalIP',
  }
  startDaemon('api-server', 'kube-apiserver', flags(apiServer))
  await eventually(() => kubectl(['get', '--raw', '/readyz']), 180_000, 500)
  const common = { kubeconfig, 'leader-elect': false, 'secure-port': 0 }
  const accounts = { 'service-account-private-key-file': key, 'root-ca-file': authority }
  const plugins = { 'flex-volume-plugin-dir': join(folder, 'volume-plugins') }
  startDaemon('controller-manager', 'kube-controller-manager', flags({ ...common, ...accounts, ...plugins }))
  startDaemon('scheduler', 'kube-scheduler', flags(common))
}
