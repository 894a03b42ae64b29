/** Checks whom the NetworkPolicy admits. No network plugin runs here, so this file applies the rules itself. */
import assert from 'node:assert/strict'
import type { ApiServer } from './api-server.js'
import { CHART, type Helm, type Manifest, NAMESPACE, only } from './helm.js'

type Labels = Readonly<Record<string, string>>

interface Selector {
  readonly matchLabels?: Labels
  readonly matchExpressions?: readonly { readonly key: string; readonly values: readonly string[] }[]
}

interface Rule {
  readonly from?: readonly { readonly podSelector: Selector }[]
  readonly ports?: readonly { readonly port?: number; readonly endPort?: number }[]
}

/** 8080 is the console's port if that is on. Otherwise it is free for a sidecar, like 15090. */
const PORTS = [8080, 8081, 9092, 9093, 9094, 9095, 9404, 15090]

function selects({ matchLabels = {}, matchExpressions = [] }: Selector, labels: Labels): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, values }) => values.includes(labels[key]!))
  )
}

/** The ports of the nodes that a pod of their namespace cannot reach. */
function closedPorts(manifests: readonly Manifest[], labels: Labels): number[] {
  const { podSelector, ingress } = only(manifests, 'NetworkPolicy').spec
  assert.ok(selects(podSelector, labelsOf(manifests, 'StatefulSet')))
  const rules = (ingress as Rule[]).filter(({ from }) => from?.some(one => selects(one.podSelector, labels)) ?? true)
  const opens = ({ ports }: Rule, wanted: number) =>
    ports?.some(({ port = 0, endPort = port }) => port <= wanted && wanted <= endPort) ?? true
  return PORTS.filter(port => !rules.some(rule => opens(rule, port)))
}

function labelsOf(manifests: readonly Manifest[], kind: string): Labels {
  const { spec } = only(manifests, kind)
  return (spec.jobTemplate?.spec ?? spec).template.metadata.labels
}

export function expectPolicyAdmits(defaults: readonly Manifest[], everything: readonly Manifest[]): void {
  assert.deepEqual(closedPorts(defaults, {}), [9093, 9094])
  const closedTo = (labels: Labels) => closedPorts(everything, labels)
  assert.deepEqual(closedTo({}), [8080, 8081, 9092, 9093, 9094, 9404])
  assert.deepEqual(closedTo({ app: 'shop' }), [9093, 9094, 9404])
  assert.deepEqual(closedTo({ app: 'prometheus' }), [8080, 8081, 9092, 9093, 9094])
  assert.deepEqual(closedTo({ app: 'tools' }), [8080, 8081, 9092, 9404])
  for (const kind of ['StatefulSet', 'Job']) assert.deepEqual(closedTo(labelsOf(everything, kind)), [], kind)
  for (const kind of ['CronJob', 'Deployment']) {
    assert.deepEqual(closedTo(labelsOf(everything, kind)), [9093, 9094, 9404], kind)
  }
}

/** Policies add up, so that of the chart would open what the operator has closed. */
export async function expectPolicyYields(helm: Helm, server: ApiServer): Promise<void> {
  const addPolicy = (name: string, podSelector: object) => {
    const policy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name } }
    const text = JSON.stringify({ ...policy, spec: { podSelector } })
    return server.kubectl(['--namespace', NAMESPACE, 'create', '--filename', '-'], text)
  }
  const deploy = async (name: string) => {
    const command = ['upgrade', '--install', name, CHART, '--no-hooks', '--disable-openapi-validation', '-o=json']
    const { manifest, info } = JSON.parse(await helm.succeed([...command, '--set', 'tls.existingSecret=tls']))
    return { hasPolicy: manifest.includes('kind: NetworkPolicy'), notes: info.notes }
  }
  const selecting = (...values: string[]) => ({
    matchExpressions: [{ key: 'app.kubernetes.io/instance', operator: 'In', values }],
  })

  await addPolicy('earlier', selecting('guarded'))
  const [guarded, open] = await Promise.all([deploy('guarded'), deploy('open')])
  assert.deepEqual([guarded.hasPolicy, open.hasPolicy], [false, true])
  assert.match(guarded.notes, /Your NetworkPolicy earlier decides/)
  assert.match(open.notes, /clients \(9092\): every pod/)

  await addPolicy('later', selecting('open'))
  assert.ok((await deploy('open')).hasPolicy, 'without our policy, the later one would separate the nodes')
}
