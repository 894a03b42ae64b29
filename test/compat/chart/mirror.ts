import assert from 'node:assert/strict'
import { prepareMirror } from '#src/cli/container/pod/mirror.js'
import { mount } from '../../support/pod-files.js'
import { type Manifest, only } from './helm.js'
import { HARD_TEXT, RELEASES } from './releases.js'
import { buildAdminCommand } from './stores.js'

export async function expectMirrorStarts(manifests: readonly Manifest[]): Promise<void> {
  const { source, name, existingSecret } = RELEASES.everything.values.mirror
  const { replicas, strategy, template } = only(manifests, 'Deployment').spec
  assert.deepEqual([replicas, strategy], [1, { type: 'Recreate' }])
  assert.equal(template.metadata.labels['app.kubernetes.io/component'], 'mirror', 'no Service may select the pod')
  assert.deepEqual(template.spec.volumes.at(-1), { name: 'source', secret: { secretName: existingSecret } })
  const { mountPath } = template.spec.containers[0].volumeMounts.at(-1)
  const command = await buildAdminCommand(manifests, template, pod => {
    assert.throws(() => prepareMirror(pod), /has no key client.properties/)
    mount(pod, { 'source/client.properties': '' })
    return prepareMirror(pod).command.map(word => word.replace(pod.mounts, '/etc/ottla'))
  })
  const logins = ['--source-config', `${mountPath}/client.properties`, '--command-config']
  assert.deepEqual(command.slice(0, -1), ['mirror', source, '--name', name, '--exclude', HARD_TEXT, ...logins])
}
