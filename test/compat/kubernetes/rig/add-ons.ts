import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { DNS_IMAGE } from './images.js'
import { DNS_ADDRESS, workers } from './layout.js'

const VOLUMES_PER_WORKER = 16

/** A default storage class with local volumes. As in a cloud, a volume ties its pod to a zone and has a lost+found. */
export function createVolumes(folder: string): object[] {
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'local', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  }
  const volume = (worker: string, index: number) => {
    const name = `${worker}-${index}`
    const path = join(folder, 'volumes', name)
    mkdirSync(path, { recursive: true })
    mkdirSync(join(path, 'lost+found'), { mode: 0o700 })
    const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [worker] }]
    const spec = {
      storageClassName: 'local',
      capacity: { storage: '1Ti' },
      accessModes: ['ReadWriteOnce'],
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    }
    return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec }
  }
  const indexes = [...Array(VOLUMES_PER_WORKER).keys()]
  return [storageClass, ...workers.flatMap(({ name }) => indexes.map(index => volume(name, index)))]
}

/** CoreDNS as a Deployment with a Service. It knows only the names of the cluster. */
export function clusterDns(): object[] {
  const metadata = { name: 'coredns', namespace: 'kube-system' }
  const labels = { app: 'coredns' }
  const rbac = 'rbac.authorization.k8s.io'
  const Corefile = '.:53 {\n errors\n ready\n kubernetes cluster.local in-addr.arpa\n}\n'
  const resources = ['endpoints', 'services', 'pods', 'namespaces', 'endpointslices']
  const rules = [{ apiGroups: ['', 'discovery.k8s.io'], resources, verbs: ['list', 'watch'] }]
  const container = {
    name: 'coredns',
    image: DNS_IMAGE,
    args: ['-conf', '/config/Corefile'],
    volumeMounts: [{ name: 'config', mountPath: '/config' }],
    readinessProbe: { httpGet: { path: '/ready', port: 8181 }, periodSeconds: 2, timeoutSeconds: 10 },
  }
  const pod = {
    serviceAccountName: 'coredns',
    // Without a request, the pod would get almost no processor time on a busy machine.
    containers: [{ ...container, resources: { requests: { cpu: '100m' } } }],
    volumes: [{ name: 'config', configMap: { name: 'coredns' } }],
  }
  const deployment = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } }
  const ports = ['UDP', 'TCP'].map(protocol => ({ name: protocol.toLowerCase(), port: 53, protocol }))
  const binding = {
    roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: 'coredns' },
    subjects: [{ kind: 'ServiceAccount', ...metadata }],
  }
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    { apiVersion: `${rbac}/v1`, kind: 'ClusterRole', metadata: { name: 'coredns' }, rules },
    { apiVersion: `${rbac}/v1`, kind: 'ClusterRoleBinding', metadata: { name: 'coredns' }, ...binding },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { Corefile } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { clusterIP: DNS_ADDRESS, selector: labels, ports } },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: deployment },
  ]
}
