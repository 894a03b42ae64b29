/** Checks which keys and passwords each container can read. */
import assert from 'node:assert/strict'
import { type Manifest, only } from './helm.js'

interface SecretSource {
  readonly name?: string
  readonly secretName?: string
  readonly items?: readonly { readonly key: string }[]
}

interface Volume {
  readonly name: string
  readonly emptyDir?: object
  readonly secret?: SecretSource
  readonly projected?: { readonly sources: readonly { readonly secret?: SecretSource }[] }
}

interface Container {
  readonly name: string
  readonly ports?: readonly object[]
  readonly volumeMounts: readonly { readonly name: string; readonly readOnly?: boolean }[]
}

/** The files that a volume gets from the rendered Secrets, with their texts. */
export function secretFilesOf(manifests: readonly Manifest[], { secret, projected }: Volume): [string, string][] {
  const sources = [secret, ...(projected?.sources.map(source => source.secret) ?? [])].filter(one => one !== undefined)
  return sources.flatMap(({ name, secretName = name, items }) => {
    const { data = {} } = manifests.find(one => one.kind === 'Secret' && one.metadata.name === secretName) ?? {}
    const mounted = Object.keys(data).filter(file => items?.some(({ key }) => key === file) ?? true)
    return mounted.map((file): [string, string] => [file, atob(data[file]!)])
  })
}

export function expectOnlyNeededSecrets(manifests: readonly Manifest[]): void {
  const readable: Record<string, string[]> = {}
  for (const { spec } of manifests) {
    const pod = (spec?.jobTemplate?.spec ?? spec)?.template?.spec
    if (pod === undefined) continue
    assert.equal(pod.automountServiceAccountToken, false)
    assert.equal(pod.shareProcessNamespace, undefined)
    for (const { name, volumeMounts } of [...(pod.initContainers ?? []), ...pod.containers] as Container[]) {
      const volumes = (pod.volumes as Volume[]).filter(volume => volumeMounts.some(one => one.name === volume.name))
      const files = volumes.flatMap(volume => secretFilesOf(manifests, volume)).map(([file]) => file)
      readable[name] = files.filter(file => !file.endsWith('.crt')).sort()
    }
  }
  assert.deepEqual(readable, {
    place: [],
    ottla: ['admin-password', 'metrics-token', 'node-password', 'node2-password', 'seed.yaml'],
    issuer: ['tls.key'],
    backup: ['admin-password'],
    mirror: ['admin-password'],
    'scale-down': ['metrics-token', 'node2-password'],
  })
  assert.doesNotMatch(JSON.stringify(manifests.filter(({ kind }) => kind.endsWith('Role'))), /secrets|pods|"\*"/)
}

/** Otherwise a node could have a certificate issued for any address. */
export function expectNodeCannotReachIssuer(manifests: readonly Manifest[]): void {
  const [node, issuer] = only(manifests, 'StatefulSet').spec.template.spec.containers as [Container, Container]
  const shared = node.volumeMounts.filter(({ name }) => issuer.volumeMounts.some(one => one.name === name))
  assert.deepEqual(
    shared.filter(({ readOnly }) => !readOnly),
    [],
  )
  assert.equal(issuer.ports, undefined)
}
