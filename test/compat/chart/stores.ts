/** Checks of the values for tiered storage and backups. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { Pod } from '#src/cli/container/pod/settings.js'
import { backupCommandOf } from '#src/cli/container/pod/subcommands.js'
import { accessOfFile } from '#src/kafka-client/dial-security.js'
import { CertificateAuthority } from '#src/security/tls/certificate-authority.js'
import { mount, temporaryPod } from '../../support/pod-files.js'
import { type Helm, type Manifest, only } from './helm.js'
import { HARD_TEXT, RELEASES } from './releases.js'
import { settingsIn } from './rendered.js'

const { tieredStorage, backup } = RELEASES.everything.values

export function expectNodesHaveStore(manifests: readonly Manifest[]): void {
  const { options } = settingsIn(manifests)
  assert.deepEqual(
    [options['remote.log.storage.system.enable'], options['remote.log.storage.url']],
    [true, tieredStorage.url],
  )
  const [node] = only(manifests, 'StatefulSet').spec.template.spec.containers
  assert.deepEqual(node.envFrom, [{ secretRef: { name: tieredStorage.existingSecret } }])
}

export async function expectBackupStarts(manifests: readonly Manifest[]): Promise<void> {
  const { metadata, spec } = only(manifests, 'CronJob').spec.jobTemplate.spec.template
  assert.deepEqual(spec.containers[0].envFrom, [{ secretRef: { name: backup.existingSecret } }])
  assert.equal(spec.serviceAccountName, only(manifests, 'ServiceAccount').metadata.name)
  const command = await buildAdminCommand(manifests, { metadata, spec }, backupCommandOf)
  assert.deepEqual(command.slice(0, -1), [
    'backup',
    backup.url,
    '--keep',
    '90d',
    '--name',
    HARD_TEXT,
    '--command-config',
  ])
}

/** Gives a pod only the files of its own volumes. The command that `build` makes must end with the login of admin. */
export async function buildAdminCommand(
  manifests: readonly Manifest[],
  { metadata, spec }: Manifest['spec'],
  build: (pod: Pod) => string[],
): Promise<string[]> {
  const cleanUps: (() => void)[] = []
  const pod = temporaryPod({ after: cleanUp => void cleanUps.push(cleanUp as () => void) })
  try {
    mount(pod, { 'tls/tls.crt': CertificateAuthority.create({ now: Date.now(), days: 1 }).certificate })
    const logins = only(manifests, 'Secret', '-auth').data!
    for (const { name, downwardAPI, secret } of spec.volumes) {
      for (const { path, fieldRef } of downwardAPI?.items ?? []) {
        mount(pod, { [`${name}/${path}`]: metadata.annotations[/'(.*)'/.exec(fieldRef.fieldPath)![1]!] })
      }
      for (const { key, path } of name === 'auth' ? secret.items : [])
        mount(pod, { [`auth/${path}`]: atob(logins[key]!) })
    }
    const command = build(pod)
    assert.ok(readFileSync(command.at(-1)!, 'utf8').includes(atob(logins['admin-password']!)))
    await accessOfFile(command.at(-1)!)
    return command
  } finally {
    for (const cleanUp of cleanUps) cleanUp()
  }
}

/** By default, no Job is ended before the next one is due, which then resumes its copy. */
export async function expectBackupDeadlines(helm: Helm): Promise<void> {
  const cases = [
    { given: { schedule: '5,35  */1 * * ?' }, hours: [1, 1] },
    { given: { schedule: '*/5 8-18 * * *' }, hours: [24, 24] },
    { given: { schedule: '0 * * * MON-FRI' }, hours: [168, 168] },
    { given: { schedule: '0 3 1 * *', arguments: ['--no-group'] }, hours: [744, 0] },
    { given: { schedule: '@daily', timeoutSeconds: 7200 }, hours: [2, 24] },
    { given: { timeoutSeconds: 3_600_000 }, hours: [1000, 1000] },
  ]
  for (const { given, hours } of cases) {
    const values = { backup: { url: 's3://backups', ...given }, tls: { existingSecret: 'tls' } }
    const manifests = await helm.render({ values })
    const { activeDeadlineSeconds } = only(manifests, 'CronJob').spec.jobTemplate.spec
    const seconds = hours.map(count => count * 3600)
    assert.deepEqual([activeDeadlineSeconds, settingsIn(manifests).backupIntervalSeconds], seconds, given.schedule)
  }
}
