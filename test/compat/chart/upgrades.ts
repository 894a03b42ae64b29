/** Checks of what depends on the objects in the cluster, which `helm template` does not see. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { unpackRevision } from '../../releases/builds.js'
import { OLDEST_ROLLING_RELEASE, PREVIOUS_RELEASE } from '../../releases/commits.js'
import type { ApiServer } from './api-server.js'
import { CHART, type Helm, type Manifest, NAMESPACE, only } from './helm.js'
import { expectNodesStart, settingsIn } from './rendered.js'

/** The first release with a chart. It had no backups, and is too old for a rolling upgrade. */
const FIRST_CHART = '0.5.0'

export async function expectUpgradesKeepSecrets(helm: Helm, server: ApiServer): Promise<void> {
  const kubectl = (...args: string[]) => server.kubectl(['--namespace', NAMESPACE, ...args])
  const deploy = async (values: object) => {
    const command = ['upgrade', '--install', 'live', CHART, '--no-hooks', '--disable-openapi-validation']
    await helm.succeed([...command, '--values', '-'], { optionsSecret: 'options', ...values })
    const { items } = JSON.parse(await kubectl('get', 'secrets,statefulsets', '--output', 'json'))
    const secrets = ['-auth', '-ca'].map(suffix => only(items as Manifest[], 'Secret', suffix).data)
    return { secrets, pod: only(items, 'StatefulSet').spec.template }
  }
  const mirror = { source: 'kafka:9092', existingSecret: 'source' }
  const readMirrorPod = () => kubectl('get', 'deployment/live-ottla-mirror', '--output', 'jsonpath={.spec.template}')
  await kubectl('create', 'secret', 'generic', 'options', '--from-literal', 'delegation.token.secret.key=first')
  const first = await deploy({})
  assert.deepEqual(
    await deploy({ replicas: 5, paused: [4], upgradeWhileDown: [0], mirror }),
    first,
    'a mirror and another number of pods restart no node',
  )

  await helm.succeed(['uninstall', 'live'])
  await kubectl('patch', 'secret', 'options', '--patch', '{"stringData": {"delegation.token.secret.key": "second"}}')
  const second = await deploy({})
  assert.deepEqual(second.secrets, first.secrets, 'the Secrets outlive an uninstall')
  assert.notDeepEqual(second.pod, first.pod, 'a changed Secret restarts the pods')

  await kubectl('patch', 'secret', 'live-ottla-auth', '--patch', '{"data": {"node2-password": null}}')
  const third = await deploy({ mirror })
  const changed = Object.entries(third.secrets[0]!).filter(([key, value]) => first.secrets[0]![key] !== value)
  assert.deepEqual(Object.keys(Object.fromEntries(changed)), ['node2-password'], 'a deleted password is generated anew')
  assert.notDeepEqual(third.pod, second.pod)

  const before = await readMirrorPod()
  await kubectl('create', 'secret', 'generic', 'source', '--from-literal', 'client.properties=client.id=a')
  assert.deepEqual(await deploy({ mirror }), third)
  assert.notEqual(await readMirrorPod(), before, 'a changed login for the source restarts the mirror')
}

/** The API server refuses a change of an immutable field, and `--reuse-values` leaves out all newer values. */
export async function expectReleasesUpgrade(helm: Helm, server: ApiServer, folder: string): Promise<void> {
  const kubectl = (...args: string[]) => server.kubectl(['--namespace', NAMESPACE, ...args])
  const flags = ['--no-hooks', '--disable-openapi-validation']
  const upgradeFrom = async (version: string) => {
    const name = `from-${version.replaceAll('.', '-')}`
    const chart = join(folder, name)
    await unpackRevision(version, chart, 'deploy/helm/ottla')
    const backup = version === FIRST_CHART ? undefined : { url: 's3://backups' }
    await helm.succeed(['install', name, chart, ...flags, '--values', '-'], { backup })
    const readObjects = async (): Promise<Manifest[]> => {
      const own = `--selector=app.kubernetes.io/instance=${name}`
      return JSON.parse(
        await kubectl('get', 'statefulsets,configmaps,secrets,clusterrolebindings', own, '--output=json'),
      ).items
    }
    const before = await readObjects()

    // This is the manual's step for older clusters. Without controllers, --cascade=foreground would wait forever.
    if (version === FIRST_CHART) await kubectl('delete', 'statefulset', `${name}-ottla`)
    const { manifest } = JSON.parse(await helm.succeed(['upgrade', name, CHART, ...flags, '--reuse-values', '-o=json']))
    if (backup) assert.match(manifest, /activeDeadlineSeconds: 3600$/m)
    const after = await readObjects()
    assert.deepEqual(identityOf(after), identityOf(before))
    await expectNodesStart(after)

    await helm.succeed(['upgrade', name, CHART, ...flags, '--reuse-values', '--set', 'mirror.source=kafka:9092'])
    await helm.succeed(['template', CHART, '--values', join(chart, 'values.yaml'), '--set', 'tls.existingSecret=tls'])
  }
  await Promise.all([FIRST_CHART, OLDEST_ROLLING_RELEASE, PREVIOUS_RELEASE].map(upgradeFrom))
}

/** What new pods need in order to find the old data, each other and their clients. */
function identityOf(objects: readonly Manifest[]) {
  const { replicas, serviceName, volumeClaimTemplates, persistentVolumeClaimRetentionPolicy } = only(
    objects,
    'StatefulSet',
  ).spec
  const { name, domain, logDirs, nodeUser } = settingsIn(objects)
  assert.equal(persistentVolumeClaimRetentionPolicy.whenDeleted, 'Retain')
  const secrets = ['-auth', '-ca'].map(suffix => only(objects, 'Secret', suffix).data)
  return { replicas, serviceName, volumeClaimTemplates, name, domain, logDirs, nodeUser, secrets }
}
