/** For each section of docs/operate/operations.md: its situation, its commands, and what must hold afterwards. In this order. */

import assert from 'node:assert/strict'
import { eventually } from '../../support/wait.js'
import { checkDeadDisk, DISK } from './dead-disk.js'
import type { Machine } from './machine.js'
import { mountDisk, PRODUCTION, type Site, VERSIONS, WAIT_MS } from './site.js'

/** Runs a block of the section. */
type Run = (index: number, machine: Machine) => Promise<string>

const VOTERS = [1, 2, 3]
const REPLACING = 'Replacing a disk or a machine'
const ADDING_DISK = 'Adding a disk'

const waitFor = (machine: Machine, commands: string) => eventually(() => machine.shell(commands), WAIT_MS, 500)

async function replicasOnDisk(site: Site): Promise<number> {
  return (await site.json('cluster log-dirs')).find(({ directory }: { directory: string }) =>
    directory.startsWith(DISK),
  ).replicas
}

async function addDisk(site: Site, machine: Machine): Promise<void> {
  await machine.shell(`${mountDisk(DISK)}; sed -i /^log.dirs/d /etc/ottla/server.properties`)
  await machine.shell(`echo '\n${site.runbook.text(ADDING_DISK, 0)}' >> /etc/ottla/server.properties`)
  await site.runbook.run(ADDING_DISK, 1, machine)
}

export const SECTIONS: Readonly<Record<string, (site: Site, run: Run) => Promise<void>>> = {
  async [PRODUCTION](site, run) {
    const machines = await Promise.all(VOTERS.map(id => site.install(id)))
    for (const machine of machines) await run(2, machine)
    await site.createTopic()
    await eventually(async () => assert.match(await run(3, site.machine(1)), /No problems found/), WAIT_MS)
    // Several sections need a second disk in machine 3, and each of them can run alone.
    await addDisk(site, site.machine(3))
  },

  async [ADDING_DISK](site) {
    assert.ok((await replicasOnDisk(site)) > 0)
    await checkDeadDisk(site, site.machine(3))
  },

  async 'Rolling upgrade and rollback'(site, run) {
    for (const label of ['new', 'old'] as const) {
      for (const machine of VOTERS.map(id => site.machine(id))) {
        await machine.shell(`cp /opt/packages/${label}.tgz ottla.tgz`)
        await run(0, machine)
        assert.equal(await machine.shell('ottla --version'), `${VERSIONS[label]}\n`)
      }
      await site.expectWell()
    }
    await site.machine(1).shell('ottla features downgrade share.version=1 --yes')
    assert.match(await eventually(() => run(1, site.machine(1))), /share\.version/)
  },

  async 'Adding and removing nodes'(site, run) {
    const machine = await site.install(4)
    await machine.shell("sed -i 's/,controller$//; s/,CONTROLLER:.*//' /etc/ottla/server.properties")
    await run(0, machine)
    assert.equal(await site.replicasOn(4), 6)
    await site.expectWell()
    await run(1, machine)
    await eventually(async () => assert.equal(await site.replicasOn(4), undefined))
    await site.destroy(4)
  },

  async 'A full disk'(site, run) {
    const machine = site.machine(3)
    await machine.shell('ottla topics create clicks; seq 100 | ottla produce clicks')
    const before = await replicasOnDisk(site)
    await machine.shell(`fallocate -l $(($(df --output=avail -B1 ${DISK} | tail -1) - 4000000)) ${DISK}/ballast`)
    await eventually(async () => assert.match(await machine.shell('ottla doctor'), /disk-full/))
    await run(0, machine)
    assert.ok((await replicasOnDisk(site)) < before)
    await machine.shell(`rm ${DISK}/ballast; ottla cluster balance --yes`)

    const other = site.machine(2)
    await other.shell('cat /dev/zero > /var/lib/ottla/ballast || seq 100000 | ottla produce clicks')
    // A start frees the space of the journal, with which the node could go on.
    await waitFor(other, 'cat /dev/zero >> /var/lib/ottla/ballast || systemctl is-failed ottla')
    await other.shell('mount --options-source=disable -o remount,size=400m /var/lib/ottla')
    await run(1, other)
  },

  async [REPLACING](site, run) {
    const machine = site.machine(3)
    assert.ok((await replicasOnDisk(site)) > 0)
    await run(0, machine)
    await machine.shell(`umount ${DISK}; ${mountDisk(DISK)}`)
    await run(1, machine)
    assert.ok((await replicasOnDisk(site)) > 0)
    await site.expectWell()
    await site.destroy(2)
    await run(2, await site.install(2))
  },

  async 'A lost quorum'(site, run) {
    const survivor = site.machine(1)
    await survivor.shell('ottla topics create frail; echo kept | ottla produce frail; systemctl stop ottla')
    await site.machine(2).shell('echo lost | ottla produce frail')
    await site.destroy(2, 3)
    await run(0, survivor)
    assert.match(await run(1, survivor), /frail-0: node 1 would lead. Its log ends at 1\./)
    for (const id of [2, 3]) await site.runbook.run(REPLACING, 2, await site.install(id))
    assert.match(await run(2, survivor), /No transaction hangs/)
    assert.match(await survivor.shell('ottla doctor || true'), /records-set-aside/)
    assert.match(await run(3, survivor), /Deleted 1 folder/)
    assert.equal(await survivor.shell('ottla consume frail'), 'kept\n')
    const roles = (await site.json('cluster quorum')).map(({ role }: { role: string }) => role)
    assert.deepEqual(roles.filter((role: string) => role !== 'observer').length, 3)
  },

  async 'Migrate from Kafka in place'(site, run) {
    await site.destroy(...VOTERS)
    const machines = await Promise.all(VOTERS.map(id => site.install(id)))
    await Promise.all(machines.map(machine => startKafka(machine, site.properties(machine.id))))
    await site.createTopic()
    await site.expectWell()
    for (const machine of machines) await run(0, machine)
    for (const { shell } of machines) await shell('systemctl is-active ottla && ! systemctl is-active kafka')
  },
}

async function startKafka(machine: Machine, properties: string): Promise<void> {
  const java = "java -Xmx300M -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '/opt/kafka/*'"
  await machine.shell('mkdir /etc/kafka; rm /etc/ottla/server.properties')
  // Unlike Ottla, Kafka replicates nothing by default.
  const replicated = `${properties}\ndefault.replication.factor=3\nmin.insync.replicas=2\n`
  await machine.write('/etc/kafka/server.properties', replicated.replace('/var/lib/ottla/data', '/var/lib/kafka'))
  const unit = `[Service]\nExecStart=${java} kafka.Kafka /etc/kafka/server.properties\n[Install]\nWantedBy=multi-user.target\n`
  await machine.write('/etc/systemd/system/kafka.service', unit)
  await machine.shell(
    `${java} kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c /etc/kafka/server.properties`,
  )
  await machine.shell('systemctl enable --now kafka')
}
