import assert from 'node:assert/strict'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { condaPackages, npmPackages } from '../cache.js'
import { versions } from '../versions.js'
import { ApiServer } from './api-server.js'
import { CHART, Helm, type Manifest, NAMESPACE, only } from './helm.js'
import { expectNodeCannotReachIssuer, expectOnlyNeededSecrets } from './keys.js'
import { expectMirrorStarts } from './mirror.js'
import { expectPolicyAdmits, expectPolicyYields } from './network-policy.js'
import { HARD_TEXT, REFUSED, RELEASES } from './releases.js'
import {
  expectNodesStart,
  expectSecretsOnlyInSecrets,
  expectSelectorsMatch,
  expectValidServiceMonitor,
  expectVersionsAgree,
  settingsIn,
} from './rendered.js'
import { expectBackupDeadlines, expectBackupStarts, expectNodesHaveStore } from './stores.js'
import { expectWorksAsSubchart } from './subchart.js'
import { expectReleasesUpgrade, expectUpgradesKeepSecrets } from './upgrades.js'

type Rendered = Record<keyof typeof RELEASES, Manifest[]>

export const suite = defineSuite({
  about: 'Renders the Helm chart with many values, and validates the results. It runs no pod.',
  flags: { long: toggle('also upgrade released charts, which needs the Git history') },
  async run(context, { flags }) {
    const [programs, schemas] = await Promise.all([
      condaPackages('chart', {
        'kubernetes-server': versions.kubernetes,
        'kubernetes-client': versions.kubernetes,
        'kubernetes-helm': versions.helm,
        etcd: versions.etcd,
      }),
      npmPackages('chart', { '@kubernetes-models/prometheus-operator': versions.prometheusOperatorModels }),
    ])
    const folder = temporaryFolder(context, 'chart')
    const server = new ApiServer(programs, folder)
    const helm = new Helm(programs, folder, server.kubeconfig)
    const [rendered] = await Promise.all([checkRendering(context, helm), server.start(context)])
    await checkContents(context, helm, rendered, schemas)
    await checkWithServer(context, helm, server, rendered)
    if (flags.long) {
      await check(context, 'released charts upgrade with their values', () =>
        expectReleasesUpgrade(helm, server, folder),
      )
    }
    await check(context, 'a parent chart can switch it, and use it twice', () => expectWorksAsSubchart(helm, folder))
  },
})

async function checkRendering(context: SuiteContext, helm: Helm): Promise<Rendered> {
  await check(context, 'helm lint finds nothing, and the chart has the version of the package', async () => {
    await helm.succeed(['lint', '--strict', CHART])
    expectVersionsAgree()
  })
  const rendered: Record<string, Manifest[]> = {}
  for (const [name, release] of Object.entries(RELEASES)) {
    await check(context, `${name}: nodes accept their options and stores, and Services find them`, async () => {
      rendered[name] = await helm.render(release)
      await expectNodesStart(rendered[name])
      expectSelectorsMatch(rendered[name])
    })
  }
  await check(context, `${REFUSED.length} unknown or contradictory values are refused`, async () => {
    for (const [values, message] of REFUSED) {
      const { code, stderr } = await helm.run(['template', CHART, '--values', '-'], values)
      assert.ok(code === 1 && message.test(stderr), `${JSON.stringify(values)}: status ${code}: ${stderr}`)
    }
  })
  return rendered as Rendered
}

async function checkContents(context: SuiteContext, helm: Helm, rendered: Rendered, schemas: string): Promise<void> {
  await check(context, 'the default is three nodes, three replicas and two in sync', async () => {
    const { replicas, options } = settingsIn(rendered.defaults)
    assert.deepEqual([replicas, options['default.replication.factor'], options['min.insync.replicas']], [3, 3, 2])
    assert.equal(settingsIn(rendered['one node']).options['offsets.topic.replication.factor'], 1)
  })
  await check(context, 'only Secrets contain secrets', async () => expectSecretsOnlyInSecrets(rendered.everything))
  await check(context, "only the issuer can read the CA's key, and each container only its passwords", async () => {
    expectOnlyNeededSecrets(rendered.everything)
    expectNodeCannotReachIssuer(rendered.everything)
  })
  await check(
    context,
    'the NetworkPolicy admits the nodes, their Jobs, sidecars and the peers of the values',
    async () => expectPolicyAdmits(rendered.defaults, rendered.everything),
  )
  await check(
    context,
    'nodes and backups get their stores and credentials, but only if they are asked for',
    async () => {
      expectNodesHaveStore(rendered.everything)
      await expectBackupStarts(rendered.everything)
      assert.doesNotMatch(JSON.stringify(rendered.defaults), /CronJob|Deployment|envFrom|remote\.log/)
    },
  )
  await check(context, 'one pod runs the mirror, with the logins for both clusters', () =>
    expectMirrorStarts(rendered.everything),
  )
  await check(context, 'the deadline of a backup follows its schedule', () => expectBackupDeadlines(helm))
  await check(context, 'Kubernetes 1.35 needs no ClusterRole for racks', async () => {
    assert.ok(rendered['load balancers'].every(({ kind }) => kind !== 'ClusterRole'))
  })
  await check(context, 'text from values stays text', async () => {
    const manifests = rendered['hard texts']
    const { values } = RELEASES['hard texts']
    const { annotations } = only(manifests, 'Service', '-2-external').metadata as { annotations?: object }
    assert.deepEqual(annotations, { text: `2${HARD_TEXT}` })
    assert.equal(settingsIn(manifests).options['broker.rack'], values.options['broker.rack'])
    assert.equal(Buffer.from(only(manifests, 'Secret', '-seed').data!['seed.yaml']!, 'base64').toString(), HARD_TEXT)
    assert.equal(only(manifests, 'StatefulSet').spec.template.metadata.annotations.text, values.podAnnotations.text)
  })
  await check(context, 'with existing Secrets, each rendering is the same until an option changes', async () => {
    const { values } = RELEASES['existing Secrets']
    assert.deepEqual(await helm.render({ values }), rendered['existing Secrets'])
    const changed = await helm.render({ values: { ...values, options: { 'num.partitions': 2 } } })
    assert.notDeepEqual(only(changed, 'StatefulSet'), only(rendered['existing Secrets'], 'StatefulSet'))
  })
  await check(context, 'the ServiceMonitor is valid', async () => {
    await expectValidServiceMonitor(only(rendered.everything, 'ServiceMonitor'), schemas)
  })
}

async function checkWithServer(context: SuiteContext, helm: Helm, server: ApiServer, rendered: Rendered) {
  const create = (items: readonly object[], ...args: string[]) =>
    server.kubectl(['create', '--filename', '-', ...args], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  const labels = { 'pod-security.kubernetes.io/warn': 'restricted' }
  await create([{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE, labels } }])
  await check(context, 'the API server accepts all objects, and their pods as "restricted"', async () => {
    const objects = Object.values(rendered).flatMap(all => all.filter(({ kind }) => kind !== 'ServiceMonitor'))
    await create(objects, '--dry-run=server', '--validate=strict')
  })
  await check(context, 'upgrades keep the generated Secrets, and restart pods only for changes', () =>
    expectUpgradesKeepSecrets(helm, server),
  )
  await check(context, "the chart opens no port that the operator's NetworkPolicy has closed", () =>
    expectPolicyYields(helm, server),
  )
}
