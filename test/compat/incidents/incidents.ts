/** Ordinary incidents, what the doctor must say about each, and how an operator follows its advice. */

import assert from 'node:assert/strict'
import { existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { commitOffsets, groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import type { DoctorReport, Finding } from '#src/tools/doctor/finding.js'
import { outputOf } from '../../harness/process.js'
import { createTopic } from '../../src/cli/doctor/setups.js'
import { clientOf } from '../../support/clients/kafka-client.js'
import { hangTransaction } from '../../support/hanging-transaction.js'
import { joinIdle } from '../../support/idle-member.js'
import { eventually } from '../../support/wait.js'
import { filesOf } from '../damage/disk.js'
import { overwrite } from '../damage/faults.js'
import { type Site, WAIT_MS } from './site.js'

/** Runs the commands of the advice that begin with these words, by default with --yes, and returns their output. */
export type Follow = (words: string, flag?: string) => Promise<string>

export type Repair = (follow: Follow, report: DoctorReport) => Promise<unknown>

export interface Incident {
  readonly cause: Finding['id']
  /** The report's first line. */
  readonly summary: RegExp
  /** The findings that the report must have. All findings must belong to the cause. */
  readonly findings: readonly Finding['id'][]
  /** A warning that stays for a day after the incident, on purpose. Such an incident must come last. */
  readonly reminder?: Finding['id']
  readonly usesTls?: boolean
  readonly needsRoot?: boolean
  /** Causes the incident, and returns the function that ends it as the doctor advises. */
  begin(site: Site): Promise<Repair>
}

const WORKS = 'Clients can write and read\\. No data is known to be at risk'
const line = (...parts: string[]) => new RegExp(`^${parts.join('\\. ')}\\.$`)

export const INCIDENTS: Readonly<Record<string, Incident>> = {
  'dead-node': {
    cause: 'broker-down',
    summary: line('Node 3 (has been down for [\\d.]+ seconds?|is down)', WORKS, 'Do not stop another node'),
    findings: ['broker-down', 'connection-refused', 'under-replicated', 'voter-behind'],
    async begin(site) {
      await site.node(3).kill()
      return async follow => {
        // This advice is only for a node that is gone for good, and later incidents need the node.
        assert.match(await follow('ottla cluster remove 3', '--dry-run'), /replica/)
        await site.node(3).start()
      }
    },
  },

  'two-dead-nodes': {
    cause: 'broker-down',
    summary: line(
      'Nodes 2 and 3 are down',
      'Clients cannot write with acks=all to any of the \\d+ partitions, and cannot read from \\d+',
      'Data is at risk: \\d+ partitions have only one replica in sync',
      'Do not stop another node',
    ),
    findings: [
      'advertised-unreachable',
      'broker-down',
      'connection-refused',
      'no-controller',
      'partitions-offline',
      'under-min-isr',
    ],
    async begin(site) {
      await site.ottla('cluster elect-leaders')
      await Promise.all([site.node(2).kill(), site.node(3).kill()])
      return () => Promise.all([site.node(2).start(), site.node(3).start()])
    },
  },

  'nearly-full-disk': {
    cause: 'disk-full',
    summary: line(
      'The disk of node 2 .* is nearly full: [\\d.]+ \\w*B of [\\d.]+ MiB are left',
      WORKS,
      'Any one node may be stopped',
    ),
    findings: ['disk-full'],
    needsRoot: true,
    async begin(site) {
      await site.ottla('topics create clicks --partitions 2')
      await moveToSecondDisk(site, 'clicks', 2)
      await site.ottla('produce clicks', `${'x'.repeat(100_000)}\n`.repeat(200))
      site.smallDisk!.fill(1000)
      return async follow => {
        await follow('ottla cluster balance')
        // The old logs are deleted only after a minute, so do not wait for the free space.
        assert.ok(!readdirSync(site.secondDirectory(2)).includes('clicks-0'))
        site.smallDisk!.free()
        await site.ottla('topics delete clicks --yes')
      }
    },
  },

  'full-disk': {
    cause: 'disk-offline',
    summary: line(
      'The disk of node 2 .* is full, so the directory is offline',
      'Clients can write and read',
      'Data is at risk: 1 partition has only one replica in sync',
      'Stop at most one node, and not node 1',
    ),
    findings: ['disk-offline', 'under-replicated'],
    needsRoot: true,
    async begin(site) {
      await site.ottla(`cluster drain 2 --dir ${site.secondDirectory(2)} --yes`)
      await site.ottla('cluster uncordon 2 --yes')
      await createTopic(site.group.address('PLAINTEXT', 1), 'views', [1, 2])
      await moveToSecondDisk(site, 'views', 2)
      site.smallDisk!.fill()
      await site.ottla('produce views', `${'x'.repeat(100_000)}\n`.repeat(20))
      return async follow => {
        await follow('ottla cluster drain 2')
        site.smallDisk!.free()
        await restart(site, 2)
        // The replica that was re-created elsewhere has left its old log.
        await deleteSetAside(site, 'stray-logs', 'views')
        await site.ottla('topics delete views --yes')
      }
    },
  },

  'failed-disk': {
    cause: 'disk-offline',
    summary: line(
      'The disk of node 3 .* has failed or is missing, so the directory is offline',
      WORKS,
      'Only node 3 may be stopped',
    ),
    findings: ['disk-offline', 'under-replicated'],
    async begin(site) {
      await moveToSecondDisk(site, 'orders', 3)
      const disk = dirname(site.secondDirectory(3))
      renameSync(disk, `${disk}-failed`)
      writeFileSync(disk, '')
      return async () => {
        rmSync(disk)
        renameSync(`${disk}-failed`, disk)
        await restart(site, 3)
      }
    },
  },

  'sick-link': {
    cause: 'broker-sick',
    summary: line('Node [23], or its link to node [23], is sick', WORKS, 'Only node [23] may be stopped'),
    findings: ['broker-sick', 'under-replicated'],
    async begin(site) {
      await site.ottla('cluster elect-leaders')
      site.links.cut(site.node(2), site.node(3))
      await site.ottla('produce orders', 'late\n'.repeat(100))
      return async () => site.links.heal()
    },
  },

  'wiped-node': {
    cause: 'voter-replaced',
    summary: line('Node 3 runs with a new disk instead of its old one', WORKS, 'Only node 3 may be stopped'),
    findings: ['voter-replaced'],
    async begin(site) {
      // In a static quorum, a vote belongs to a node id, so a wiped node needs no help.
      await site.ottla('features upgrade kraft.version=1 --yes')
      await site.node(3).kill()
      site.node(3).wipe()
      rmSync(site.secondDirectory(3), { recursive: true })
      await site.node(3).start()
      return follow => follow('ottla cluster add-voter 3')
    },
  },

  'expiring-certificate': {
    cause: 'certificate-dates',
    summary: line('The certificates of several nodes expire soon', WORKS, 'Any one node may be stopped'),
    findings: ['certificate-dates'],
    usesTls: true,
    async begin(site) {
      site.ageCertificates(363)
      // Each node notices its new file at its own time, and the doctor renews only the certificates that it has seen.
      const isServedByAll = async () => {
        const { findings } = await site.examine(true)
        const problems = findings.flatMap(({ id, problem }) => (id === 'certificate-dates' ? problem : [])).join()
        for (const id of [1, 2, 3]) assert.ok(problems.includes(site.group.address('SSL', id)), problems)
      }
      await eventually(isServedByAll, WAIT_MS, 500)
      return follow => follow('ottla certificates --renew')
    },
  },

  'stuck-consumer': {
    cause: 'stuck-consumer',
    summary: line("Group 'billing' is stuck or slow in invoices-0", WORKS, 'Any one node may be stopped'),
    findings: ['stuck-consumer'],
    async begin(site) {
      await site.ottla('topics create invoices')
      const timestamp = Date.now() - 20 * 60_000
      const records = ['1', '2', 'poison', '4'].map(value => `${JSON.stringify({ value, timestamp })}\n`)
      await site.ottla('produce invoices --json', records.join(''))
      const client = await clientOf(site.bootstrap())
      const next = { topic: 'invoices', partition: 0, offset: 2 }
      await commitOffsets(client, 'billing', [next])
      const leave = await joinIdle(client, 'classic', 'billing', 'invoices')
      return async (follow, report) => {
        assert.match(await follow('ottla consume invoices'), /^poison$/m)
        await leave()
        const { fix } = report.findings[0]!
        await site.ottla(`${/`ottla (groups reset-offsets .*) OFFSET`/.exec(fix)![1]} 3 --yes`)
        assert.deepEqual(await groupOffsets(client, 'billing').read(), [{ ...next, offset: 3 }])
        client.close()
      }
    },
  },

  'hanging-transaction': {
    cause: 'hanging-transaction',
    summary: line(
      'A transaction hangs in payments-0 at offset 2',
      'Clients can write, but consumers are blocked in payments-0',
      'No data is known to be at risk',
      'Any one node may be stopped',
    ),
    findings: ['hanging-transaction'],
    async begin(site) {
      await createTopic(site.group.address('PLAINTEXT', 1), 'payments', [1, 2, 3], 2)
      await hangTransaction(site.group.address('PLAINTEXT', 1), 'checkout', 'payments')
      return follow => follow('ottla transactions abort')
    },
  },

  'damaged-only-replica': {
    cause: 'records-damaged',
    summary: line(
      'Records of audit-0 are damaged, and no replica has offsets [\\d-]+ intact',
      'Clients can write, but consumers are blocked in audit-0',
      'Data is at risk: no intact copy of some records is known',
      'Stopping node 1 causes downtime',
    ),
    findings: ['records-damaged'],
    reminder: 'replica-repaired',
    async begin(site) {
      await createTopic(site.group.address('PLAINTEXT', 1), 'audit', [1])
      for (const text of 'abc') await site.ottla('produce audit', `${text.repeat(1000)}\n`.repeat(3))
      const folders = [site.node(1).data, site.secondDirectory(1)].map(directory => join(directory, 'audit-0'))
      overwrite(filesOf(folders.find(existsSync)!, '.log')[0]!, 4000, Buffer.alloc(512))
      await site.shell(`ottla cluster scrub --topic audit -b ${site.bootstrap()}`)
      return async follow => {
        await follow('ottla cluster give-up-damaged')
        assert.match(await site.ottla('consume audit --allow-gaps'), /^a+$[\s\S]*^c+$/m)
        await deleteSetAside(site, 'records-set-aside', 'audit')
        await site.ottla('topics alter audit --replication-factor 3 --yes')
      }
    },
  },
}

async function moveToSecondDisk(site: Site, topic: string, id: number): Promise<void> {
  await site.ottla(`cluster move ${topic} --node ${id} --to-dir ${site.secondDirectory(id)} --yes`)
  assert.ok(readdirSync(site.secondDirectory(id)).includes(`${topic}-0`))
}

/** Waits until the doctor reports files that a node has kept, looks at them as it advises, and deletes them. */
async function deleteSetAside(site: Site, id: Finding['id'], topic: string): Promise<void> {
  const find = async () => (await site.examine()).findings.find(one => one.id === id) ?? assert.fail(`no ${id}`)
  const list = /`(ottla set-aside list .*)`/.exec((await eventually(find, WAIT_MS)).fix)![1]!
  assert.match(outputOf(list, await site.shell(list)), new RegExp(topic))
  const deletion = `${list.replace('list', 'delete')} --topic ${topic} --yes`
  outputOf(deletion, await site.shell(deletion))
}

async function restart(site: Site, id: number): Promise<void> {
  await site.node(id).end()
  await site.node(id).start()
}
