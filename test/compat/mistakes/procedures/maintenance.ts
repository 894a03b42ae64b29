/** The procedures that change the nodes and disks of a working cluster on machines. */

import assert from 'node:assert/strict'
import { copyFileSync, existsSync, mkdirSync, readdirSync, renameSync } from 'node:fs'
import { freePort } from '../../../harness/ports.js'
import { buildRevision } from '../../../releases/builds.js'
import { PREVIOUS_RELEASE } from '../../../releases/commits.js'
import type { Site } from '../site.js'
import { exited } from '../site.js'
import type { Operator } from './operator.js'
import { type Procedure, procedure } from './procedure.js'
import {
  checkStop,
  electUnclean,
  installFourth,
  launchVoters,
  recoverLostQuorum,
  startCluster,
  VOTERS,
} from './situations.js'

const FULL_DISK_BYTES = 1_000_000

const secondDisk = (site: Site) => `${site.node(3).data}-disk2`

function installPackage({ site }: Operator, id: number): void {
  site.node(id).script = site.script
}

/** Mounts the disk of a node on its new machine, unless it is there already. */
function moveDisk(operator: Operator, id: number): void {
  const { data } = operator.site.node(id)
  if (!existsSync(data)) return
  operator.removeDisk(`${data}-moved`)
  renameSync(data, `${data}-moved`)
}

async function changeAddresses({ site }: Operator): Promise<void> {
  for (const node of site.nodes) node.port = await freePort(2)
  for (const node of site.nodes) node.configure({ ...node.placeIn(site.nodes), 'log.dirs': `${node.data}-moved` })
}

export const maintenanceProcedures: readonly Procedure[] = [
  procedure({
    name: 'upgrade',
    sections: ['operations.md: Rolling upgrade and rollback', 'quorum.md: Rolling restart'],
    prepare: operator =>
      startCluster(operator, async ({ nodes }) => {
        for (const node of nodes) node.script = (await buildRevision(PREVIOUS_RELEASE)).main
      }),
    steps: {
      'check 1': operator => checkStop(operator, 1),
      'stop 1': ({ site }) => site.stop(1),
      'install on 1': operator => installPackage(operator, 1),
      'start 1': operator => operator.launch(1),
      'check 2': operator => checkStop(operator, 2),
      'stop 2': ({ site }) => site.stop(2),
      'install on 2': operator => installPackage(operator, 2),
      'start 2': operator => operator.launch(2),
      'check 3': operator => checkStop(operator, 3),
      'stop 3': ({ site }) => site.stop(3),
      'install on 3': operator => installPackage(operator, 3),
      'start 3': operator => operator.start(3),
      'raise the features': operator => operator.confirm('features upgrade'),
    },
    mistakes: [{ leftOut: 'check 2' }, { swapped: ['start 1', 'stop 2'] }],
    resume: launchVoters,
  }),

  procedure({
    name: 'remove a node',
    sections: ['operations.md: Adding and removing nodes', 'quorum.md: Decommission brokers'],
    async prepare(operator: Operator) {
      await startCluster(operator, site => installFourth(site, 'broker'))
      await operator.createSolo(4)
      return operator
    },
    steps: {
      remove: operator => operator.confirm('cluster remove 4'),
      stop: ({ site }) => site.stop(4),
      'give up the machine': operator => operator.destroy(4),
    },
    mistakes: [{ leftOut: 'remove' }, { swapped: ['remove', 'stop'], isQuick: true }],
    resume: operator => operator.start(4),
    lastResort: electUnclean,
  }),

  procedure({
    name: 'replace one of several disks',
    sections: [
      'operations.md: Replacing a disk or a machine',
      'operations.md: One of several disks, without the metadata log',
    ],
    async prepare(operator: Operator) {
      await startCluster(operator, site => {
        site.node(3).properties['log.dirs'] += `,${secondDisk(site)}`
      })
      await operator.createSolo(6)
      assert.match(readdirSync(secondDisk(operator.site)).join(), /solo-/)
      return operator
    },
    steps: {
      drain: operator => operator.confirm('cluster drain 3', '--dir', secondDisk(operator.site)),
      check: operator => checkStop(operator, 3, '--accept-downtime'),
      stop: ({ site }) => site.stop(3),
      'mount the new disk': operator => {
        renameSync(secondDisk(operator.site), `${secondDisk(operator.site)}-old`)
        mkdirSync(secondDisk(operator.site))
      },
      start: operator => operator.start(3),
      uncordon: operator => operator.confirm('cluster uncordon 3'),
      balance: operator => operator.confirm('cluster balance'),
    },
    mistakes: [{ leftOut: 'drain' }, { leftOut: 'stop' }, { swapped: ['mount the new disk', 'start'] }],
    // A restart shows what is really on the disks. The manual has the repair for a disk mounted under a running node.
    async resume(operator) {
      await operator.site.stop(3)
      const disk = secondDisk(operator.site)
      const names = readdirSync(disk)
      if (!names.includes('meta.properties') && names.some(name => /-\d+$/.test(name))) {
        copyFileSync(`${disk}-old/meta.properties`, `${disk}/meta.properties`)
      }
      await operator.start(3)
    },
    // The new disk is only a folder here, so the node takes it for a missing mount, and waits for this decision.
    async lastResort(operator) {
      await operator.site.stop(3)
      await operator.ottla('format --ignore-formatted', operator.site.node(3).file)
      await operator.start(3)
      await electUnclean(operator)
    },
  }),

  procedure({
    name: 'replace two machines in turn',
    sections: ['operations.md: The only disk, or the whole machine'],
    prepare: operator => startCluster(operator),
    steps: {
      'replace 2': operator => operator.destroy(2),
      'start 2': operator => operator.launch(2),
      'add voter 2': operator => operator.confirm('cluster add-voter 2'),
      'wait for the replicas': async operator => {
        await operator.start(2)
        await operator.waitUntilInSync()
      },
      'replace 3': operator => operator.destroy(3),
      'start 3': operator => operator.launch(3),
      'add voter 3': operator => operator.confirm('cluster add-voter 3'),
    },
    mistakes: [{ leftOut: 'wait for the replicas' }, { swapped: ['start 2', 'replace 3'] }],
    resume: launchVoters,
    lastResort: operator => recoverLostQuorum(operator),
  }),

  procedure({
    name: 'change voters',
    sections: ['quorum.md: Changing voters', 'quorum.md: Static quorums'],
    async prepare(operator: Operator) {
      const { site } = await startCluster(operator)
      await installFourth(site, 'broker,controller', {
        'controller.quorum.voters': undefined,
        'controller.quorum.bootstrap.servers': VOTERS.map(id => site.node(id).controllerAddress).join(),
      })
      return operator
    },
    steps: {
      format: operator => {
        const { site } = operator
        const id = site.node(1).readMeta('cluster.id')
        return operator.ottla(`format --cluster-id=${id} --no-initial-controllers`, site.node(4).file)
      },
      start: operator => operator.start(4),
      'add the new voter': operator => operator.confirm('cluster add-voter 4'),
      'remove the old voter': operator => operator.confirm('cluster remove-voter 1'),
    },
    mistakes: [{ leftOut: 'format', isQuick: true }, { swapped: ['add the new voter', 'remove the old voter'] }],
    resume: launchVoters,
  }),

  procedure({
    name: 'move to new addresses',
    sections: ['quorum.md: New addresses'],
    async prepare(operator: Operator) {
      await startCluster(operator)
      await operator.confirm('features upgrade kraft.version=1')
      return operator
    },
    steps: {
      stop: ({ site }) => site.stop(),
      'change the files': changeAddresses,
      'move disk 1': operator => moveDisk(operator, 1),
      'move disk 2': operator => moveDisk(operator, 2),
      'move disk 3': operator => moveDisk(operator, 3),
      start: operator => operator.start(...VOTERS),
    },
    mistakes: [{ leftOut: 'move disk 3' }, { swapped: ['move disk 2', 'start'] }],
    async resume(operator) {
      await operator.site.kill()
      for (const id of VOTERS) moveDisk(operator, id)
      await changeAddresses(operator)
      launchVoters(operator)
    },
  }),

  procedure({
    name: 'a full disk',
    sections: ['operations.md: A full disk'],
    // A limit on the size of files cuts a write short and fails the next, as a full disk does. It needs no mount.
    async prepare(operator: Operator) {
      await startCluster(operator, site =>
        site.node(3).launchWith({ wrapper: ['prlimit', `--fsize=${FULL_DISK_BYTES}`] }),
      )
      await operator.ledger.create('clicks', 1, 3)
      await operator.runClient('produce clicks', ['a', 'b'].map(one => one.repeat(0.6 * FULL_DISK_BYTES)).join('\n'))
      await exited(operator.site.node(3))
      return operator
    },
    steps: {
      'limit the retention': operator => operator.confirm('configs set --topic clicks retention.bytes=10GiB'),
      'delete old records': operator => operator.confirm('topics truncate clicks --before 2d'),
      'enlarge the volume': ({ site }) => {
        site.node(3).launchWith({ wrapper: [] })
      },
      restart: operator => operator.start(3),
    },
    mistakes: [{ leftOut: 'enlarge the volume' }, { swapped: ['delete old records', 'restart'] }],
    async resume(operator) {
      await operator.site.kill(3)
      operator.site.node(3).launchWith({ wrapper: [] })
      await operator.start(3)
      await operator.waitUntilInSync()
      await operator.ottla('cluster elect-leaders')
    },
  }),
]
