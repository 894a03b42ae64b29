/** What deploy/systemd/ottla.service promises. */

import assert from 'node:assert/strict'
import { eventually } from '../../support/wait.js'
import { type Site, WAIT_MS } from './site.js'

const UNIT = '/etc/systemd/system/ottla.service'

export async function checkUnit(site: Site): Promise<void> {
  const { shell } = site.machine(1)
  assert.equal(await shell(`systemd-analyze verify ${UNIT}`), '')
  await shell(`systemd-analyze security --offline=true --threshold=15 ${UNIT}`)
  const pid = () => shell('systemctl show --value --property MainPID ottla').then(Number)
  const first = await pid()
  assert.match(await shell(`cat /proc/${first}/status`), /^Uid:\t[1-9].*^CapBnd:\t0+$.*^Seccomp:\t2$/ms)
  await assert.rejects(shell(`nsenter --target ${first} --mount touch /etc/ottla/new`), /Read-only file system/)
  await assert.rejects(shell(`nsenter --target ${first} --mount mkdir /tmp/kafka-logs`), /Read-only|Permission denied/)
  // The library for sendfile and mincore has been loaded despite the filter of system calls.
  assert.match(await shell('cat /proc/*/maps 2> /dev/null || true'), /koffi/)

  await shell(`echo 'FLAGS=--registry kafka-1:8081' > /etc/ottla/ottla.env; kill -9 ${first}`)
  await eventually(() => shell('ottla schemas level --registry http://kafka-1:8081'), WAIT_MS, 1000)
  await shell('rm /etc/ottla/ottla.env; systemctl stop ottla; test -e /var/lib/ottla/data/.kafka_cleanshutdown')
  assert.equal(await shell('systemctl show --value --property Result ottla'), 'success\n')
  await shell('systemctl reset-failed; systemctl start ottla')
}

export async function checkWrongOption(site: Site): Promise<void> {
  const { shell } = await site.install(5)
  await shell('echo num.partitions=many >> /etc/ottla/server.properties; systemctl start ottla')
  await eventually(() => shell('systemctl is-failed ottla'), WAIT_MS, 2000)
  assert.equal(await shell('grep -c num.partitions /var/log/ottla.log'), '5\n')
  await site.destroy(5)
}
