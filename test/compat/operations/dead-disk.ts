/** A machine boots while one of its disks is dead. */

import assert from 'node:assert/strict'
import { eventually } from '../../support/wait.js'
import type { Machine } from './machine.js'
import { mountDisk, type Site, WAIT_MS } from './site.js'

export const DISK = '/var/lib/ottla/disk2'
const UNIT = 'var-lib-ottla-disk2.mount'

/** The machine's node must have replicas on DISK. */
export async function checkDeadDisk(site: Site, { shell, write }: Machine): Promise<void> {
  const defineMount = async (type: string, options: string) => {
    const mount = `What=/run/disk\nWhere=${DISK}\nType=${type}\nOptions=${options}`
    await write(`/etc/systemd/system/${UNIT}`, `[Unit]\nDefaultDependencies=no\n[Mount]\n${mount}\n`)
    await shell('systemctl daemon-reload; systemctl reset-failed')
  }
  const identity = await shell(`cat ${DISK}/data/meta.properties`)
  await shell(`systemctl stop ottla; ${mountDisk('/run/disk')}; cp -a ${DISK}/data /run/disk; umount ${DISK}`)
  // The node is allowed to write to the mount point, so that only its own check keeps it from doing so.
  await shell(`chown ottla: ${DISK}`)
  await defineMount('tmpfs', 'size=broken')
  await shell(`systemctl start ottla; systemctl is-failed ${UNIT}`)
  await eventually(() => shell('ottla health "kafka-$NODE:9092"'), WAIT_MS, 500)
  await eventually(async () => assert.match(await shell('ottla doctor || true'), /disk-offline/), WAIT_MS, 500)
  // Each write needs the replica on this node.
  await shell('ottla topics create all -p 3 --config min.insync.replicas=3; seq 9 | ottla produce all')
  await shell('ottla topics delete all --yes; systemctl stop ottla')
  assert.equal(await shell(`ls -A ${DISK}`), '')

  await defineMount('none', 'bind')
  await shell('systemctl start ottla')
  await site.expectWell()
  assert.equal(await shell(`cat ${DISK}/data/meta.properties`), identity)
}
