/** Checks of what depends on the objects in the cluster, which `helm template` does not see. */
import assert from 'node:assert/strict'
import type { ApiServer } from './api-server.js'
import { CHART, type Helm, type Manifest, NAMESPACE, only } from './helm.js'

export async function expectUpgradesKeepSecrets(helm: Helm, server: ApiServer): Promise<void> {
  const kubectl = (...args: string[]) => server.kubectl(['--namespace', NAMESPACE, ...args])
  const deploy = async (values: object) => {
    const command = ['upgrade', '--install', 'live', CHART, '--no-hooks', '--disable-openapi-validation']
    await helm.succeed([...command, '--values', '-'], { optionsSecret: 'options', ...values })
    const { items } = JSON.parse(await kubectl('get', 'secrets,statefulsets', '--output', 'json'))
    const secrets = ['-auth', '-ca'].map(suffix => only(items as Manifest[], 'Secret', suffix).data)
    return { secrets, pod: only(items, 'StatefulSet').spec.template }
  }
  await kubectl('create', 'secret', 'generic', 'options', '--from-literal', 'delegation.token.secret.key=first')
  const first = await deploy({})
  assert.deepEqual(await deploy({ replicas: 5, paused: [4] }), first, 'another number of pods restarts no pod')

  await helm.succeed(['uninstall', 'live'])
  await kubectl('patch', 'secret', 'options', '--patch', '{"stringData": {"delegation.token.secret.key": "second"}}')
  const second = await deploy({})
  assert.deepEqual(second.secrets, first.secrets, 'the Secrets outlive an uninstall')
  assert.notDeepEqual(second.pod, first.pod, 'a changed Secret restarts the pods')

  await kubectl('patch', 'secret', 'live-ottla-auth', '--patch', '{"data": {"node2-password": null}}')
  const third = await deploy({})
  const changed = Object.entries(third.secrets[0]!).filter(([key, value]) => first.secrets[0]![key] !== value)
  assert.deepEqual(Object.keys(Object.fromEntries(changed)), ['node2-password'], 'a deleted password is generated anew')
  assert.notDeepEqual(third.pod, second.pod)
}
