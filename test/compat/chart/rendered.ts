/** Checks of what the chart renders, apart from the validation by the API server. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parse } from 'yaml'
import { KeyStore } from '#src/cli/container/pod/key-store.js'
import { writeCommandConfig } from '#src/cli/container/pod/node-options.js'
import { findPlacement } from '#src/cli/container/pod/placement.js'
import type { PodSettings } from '#src/cli/container/pod/settings.js'
import { accessOfFile, accessOfNode } from '#src/kafka-client/dial-security.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { configOfPod, mount, POD_SETTINGS, temporaryPod } from '../../support/pod-files.js'
import { CHART, type Manifest, only } from './helm.js'
import { secretFilesOf } from './keys.js'

export function settingsIn(manifests: readonly Manifest[]): PodSettings {
  const { annotations } = only(manifests, 'StatefulSet').spec.template.metadata
  const live = manifests.find(({ data }) => data?.['live.json'])!.data!['live.json']!
  return { ...JSON.parse(annotations['ottla/settings']), ...JSON.parse(live) }
}

/** Goes through the start of the first and the last pod, up to the check of their options and key stores. */
export async function expectNodesStart(manifests: readonly Manifest[]): Promise<void> {
  const settings = settingsIn(manifests)
  assert.deepEqual(Object.keys(settings).sort(), Object.keys(POD_SETTINGS).sort())
  const cleanUps: (() => void)[] = []
  const pod = temporaryPod({ after: cleanUp => void cleanUps.push(cleanUp as () => void) }, settings)
  try {
    const { key, certificate } = CertificateAuthority.create({ now: Date.now(), days: 1 })
    mount(pod, { 'tls/tls.key': key, 'tls/tls.crt': certificate })
    for (const volume of only(manifests, 'StatefulSet').spec.template.spec.volumes) {
      // One folder stands for the mounts of both the node and the issuer.
      const folder = volume.name === 'issuer-key' ? 'tls' : volume.name
      for (const [file, text] of secretFilesOf(manifests, volume)) mount(pod, { [`${folder}/${file}`]: text })
    }
    for (const nodeId of new Set([0, settings.replicas - 1])) {
      const environment = { NODE_NAME: 'worker', NODE_IP: '10.0.0.5' }
      const placement = await findPlacement(settings, nodeId, environment, async path => readAs(manifests, path))
      new KeyStore(pod, nodeId, placement).refresh(Date.now())
      const config = configOfPod(pod, nodeId, placement)
      for (const [name, value] of Object.entries(settings.options)) assert.equal(config.effective.get(name), `${value}`)
      await accessOfNode(config, config.node.brokerListeners.find(({ name }) => name === 'INTERNAL')!)
    }
    await accessOfFile(writeCommandConfig(pod, 'admin'))
  } finally {
    for (const cleanUp of cleanUps) cleanUp()
  }
}

/** Stands in for the API server. Throws unless the chart gives the pod a token, and the right to read the object. */
function readAs(manifests: readonly Manifest[], path: string): object {
  const [resource, name] = path.split('/').slice(-2) as [string, string]
  assert.match(JSON.stringify(only(manifests, 'StatefulSet').spec.template.spec.initContainers), /\/etc\/ottla\/api/)
  if (resource === 'nodes') {
    only(manifests, 'ClusterRoleBinding')
    return { metadata: {}, status: { addresses: [{ type: 'ExternalIP', address: '192.0.2.1' }] } }
  }
  only(manifests, 'Service', name)
  assert.ok(JSON.stringify(only(manifests, 'Role')).includes(`"${name}"`))
  return { spec: { ports: [{ nodePort: 31000 }] }, status: { loadBalancer: { ingress: [{ ip: '192.0.2.2' }] } } }
}

/** Each Service finds the ports of the nodes, and none of them finds the Job. */
export function expectSelectorsMatch(manifests: readonly Manifest[]): void {
  const { metadata, spec } = only(manifests, 'StatefulSet').spec.template
  const ports = spec.containers[0].ports.map(({ name }: { name: string }) => name)
  const job = manifests.find(({ kind }) => kind === 'Job')?.spec.template.metadata.labels ?? {}
  for (const service of manifests.filter(({ kind }) => kind === 'Service')) {
    const { 'statefulset.kubernetes.io/pod-name': _, ...selector } = service.spec.selector
    const matches = (labels: Record<string, string>) =>
      Object.keys(selector).every(key => labels[key] === selector[key])
    assert.deepEqual([matches(metadata.labels), matches(job)], [true, false], service.metadata.name)
    for (const { targetPort } of service.spec.ports) assert.ok(ports.includes(targetPort), targetPort)
  }
}

export function expectSecretsOnlyInSecrets(manifests: readonly Manifest[]): void {
  const others = JSON.stringify(manifests.filter(({ kind }) => kind !== 'Secret'))
  const stored = Object.values(only(manifests, 'Secret', '-auth').data!)
  for (const text of [...stored, ...stored.map(atob), 'PRIVATE KEY', 'seeded-password']) {
    assert.ok(!others.includes(text), 'an object that is no Secret contains a secret')
  }
}

export function expectVersionsAgree(): void {
  const { version, appVersion } = parse(readFileSync(join(CHART, 'Chart.yaml'), 'utf8'))
  const wanted = JSON.parse(readFileSync('package.json', 'utf8')).version
  assert.deepEqual([version, appVersion], [wanted, wanted])
}

/** Validates with the schema of the Prometheus Operator. Its validator skips unknown fields, so it never reads them. */
export async function expectValidServiceMonitor(monitor: Manifest, packages: string): Promise<void> {
  const file = 'node_modules/@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1/ServiceMonitorSpec.js'
  const { ServiceMonitorSpec } = await import(pathToFileURL(join(packages, file)).href)
  const unread = new Set<string>()
  const watched = (value: unknown, path: string): unknown => {
    if (typeof value !== 'object' || value === null) return value
    const copy = Array.isArray(value) ? [] : {}
    for (const [key, item] of Object.entries(value)) {
      const inner = watched(item, `${path}.${key}`)
      unread.add(`${path}.${key}`)
      const get = (): unknown => {
        unread.delete(`${path}.${key}`)
        return inner
      }
      Object.defineProperty(copy, key, { enumerable: true, get })
    }
    return copy
  }
  ServiceMonitorSpec.prototype.validate.call(watched(monitor.spec, 'spec'))
  assert.deepEqual([...unread], [])
}
