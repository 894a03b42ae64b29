/** Upgrades the chart and the image of the last release, and rolls them back, while a client writes. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type SuiteContext, step } from '../../harness/checks.js'
import { buildRevision } from '../../releases/builds.js'
import { PREVIOUS_RELEASE } from '../../releases/commits.js'
import { healthy, succeeded } from './changes.js'
import { adminKcat, startClientPod } from './client-pod.js'
import { mostPodsDown } from './disruption.js'
import { checkKeys } from './features.js'
import { removeInstallation } from './mishaps.js'
import { deploy, helm, inNamespace, NAME, ottla } from './release.js'
import { OTTLA_IMAGE } from './rig/images.js'
import { PARTITIONS, TOPIC, Writer } from './writer.js'

export async function checkLastRelease(context: SuiteContext): Promise<void> {
  const readSecrets = () => inNamespace('get', 'secret', `${NAME}-ca`, `${NAME}-auth`, '--output=jsonpath={..data}')
  let secrets: string
  let writer: Writer
  const roll = async (change: () => ReturnType<typeof helm>) => {
    const down = await mostPodsDown(async () => {
      succeeded(await change())
      await healthy(3)
    })
    assert.equal(down.length, 1, `these pods were down at the same time: ${down}`)
    assert.ok((await readSecrets()) === secrets, 'the CA or a password has changed')
    await writer.catchUp()
  }

  await step(context, `the chart of ${PREVIOUS_RELEASE} gives three nodes, and a client writes`, async () => {
    const chart = join((await buildRevision(PREVIOUS_RELEASE)).folder, 'deploy/helm/ottla')
    succeeded(await helm(['install', NAME, chart, '--set', `image.repository=${OTTLA_IMAGE.repository}`]))
    await healthy(3)
    secrets = await readSecrets()
    await ottla('topics', 'create', TOPIC, '--partitions', String(PARTITIONS))
    await startClientPod()
    writer = new Writer(await adminKcat())
    await writer.catchUp()
  })
  await step(context, "its upgrade takes one pod down at a time, and the CA's key leaves the nodes", async () => {
    await roll(() => deploy('upgrade', {}, ['--reuse-values']))
    await checkKeys()
  })
  await step(context, 'its rollback takes one pod down at a time', () => roll(() => helm(['rollback', NAME])))
  await step(context, 'that installation has every record, and is removed', async () => {
    await writer.stop()
    await writer.readBack()
    await inNamespace('delete', 'pod', 'client', '--grace-period=1')
    await removeInstallation()
  })
}
