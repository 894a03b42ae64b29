/**
 * The runbooks of ordinary incidents. The console shows them, and docs/operate/troubleshooting.md is generated from
 * them. Text in backticks is code.
 */

import type { Finding } from './finding.js'

export interface Runbook {
  readonly title: string
  readonly steps: readonly string[]
  /** The title and the path of the manual's page with the details. */
  readonly details: readonly [string, string]
}

const PAGE = 'docs/operate/troubleshooting.md'
const START =
  'Use `docker compose up -d --no-recreate node-N` or `systemctl start ottla`. On Kubernetes, ' +
  '`kubectl describe pod` says why a pod does not run.'

/** A finding's id, or the name of a cause that shares its id with others but needs other advice. */
type Incident = Finding['id'] | 'open-transaction' | 'node-absent'

const TABLE: readonly (Runbook & { readonly ids: readonly Incident[] })[] = [
  {
    title: 'A node is down',
    ids: ['broker-down', 'voter-behind'],
    steps: [
      `Start the node with its disk. If its process hangs, kill that first. ${START}`,
      'If it exits again, read the end of its log. The usual causes are a full disk and a missing volume.',
      'If the disk or the machine is gone for good, start an empty node with the same id, host name and configs. ' +
        'Then run `ottla doctor` again.',
      'Stop no other node until the doctor allows it.',
    ],
    details: ['Replacing a disk or a machine', 'docs/operate/operations.md#replacing-a-disk-or-a-machine'],
  },
  {
    title: 'A node runs but does not join',
    ids: ['node-absent'],
    steps: [
      "Read the node's log. If it is recovering its logs, wait, because a restart begins that again.",
      'Otherwise check its route to the controllers, its `controller.quorum.*` addresses and its `advertised.listeners`.',
    ],
    details: ['New addresses', 'docs/operate/quorum.md#new-addresses'],
  },
  {
    title: 'Most controllers are down',
    ids: ['no-controller'],
    steps: [
      'Start the nodes with their disks. As soon as more than half of the voters run, the cluster recovers by ' +
        'itself and loses no record that was written with `acks=all`.',
      'Keep the remaining nodes running, and empty no disk. Commands that change the cluster fail until then.',
      'Only if most disks are gone for good, run `ottla recover-quorum` on a remaining node. That can lose data, ' +
        'so read its page first.',
    ],
    details: ['A lost quorum', 'docs/operate/quorum.md#a-lost-quorum'],
  },
  {
    title: 'A disk is full',
    ids: ['disk-full'],
    steps: [
      'Enlarge the volume, or remove the files of other programs. Never delete a file in a log directory.',
      'If the directory is still online, you can instead move replicas with `ottla cluster balance`, or delete old ' +
        'records with `ottla topics truncate` or a lower `retention.bytes`.',
      'If the directory has gone offline or the node has exited, restart the node after you have made room.',
    ],
    details: ['A full disk', 'docs/operate/operations.md#a-full-disk'],
  },
  {
    title: 'A disk has failed',
    ids: ['disk-offline'],
    steps: [
      "Read the node's log and the kernel log. If the disk is only unmounted or read-only, correct that and restart " +
        'the node.',
      'Otherwise stop the node, mount an empty disk at the same path, and start the node. It copies its replicas ' +
        'from the other nodes.',
      'Keep the old disk until the doctor reports no problems. It may have the only replica of a partition.',
    ],
    details: ['Replacing a disk or a machine', 'docs/operate/operations.md#replacing-a-disk-or-a-machine'],
  },
  {
    title: 'A disk is slow',
    ids: ['disk-stalled', 'disk-slow'],
    steps: [
      "Check the volume's throughput and IOPS limits, its other users, and the kernel log.",
      'Do not restart the node or empty the disk. The replicas return by themselves when the disk responds again.',
    ],
    details: ['Slow and stalled directories', 'docs/operate/disks.md#slow-and-stalled-directories'],
  },
  {
    title: 'A node or a link is sick',
    ids: ['broker-sick', 'leader-unreachable'],
    steps: [
      "The doctor names the nodes that waited for each other. From each of them, connect to the other's advertised " +
        'address and port.',
      'Check the firewalls, then the disks and the CPU load of the sick node.',
      'Do not restart a sick node that still leads partitions. It may have the only copy of records with `acks=1`.',
      'The controller readmits the node by itself when it has been healthy for a while.',
    ],
    details: ['Sick brokers', 'docs/operate/sick-brokers.md'],
  },
  {
    title: 'A node has lost its disk',
    ids: ['voter-replaced'],
    steps: [
      'If you did not expect this, check that the right volume is mounted. If it is not, stop the node, mount it, ' +
        'and start the node.',
      'Otherwise the node copies its replicas by itself. Give it its vote back with `ottla cluster add-voter N`.',
      'A partition whose only replica was on the old disk stays offline. `ottla cluster elect-leaders --unclean` ' +
        'brings it back without its records.',
    ],
    details: ['Replacing a disk or a machine', 'docs/operate/operations.md#replacing-a-disk-or-a-machine'],
  },
  {
    title: 'A certificate expires',
    ids: ['certificate-dates'],
    steps: [
      'Get a new certificate with the same subject and host names from the same certificate authority. ' +
        'If `ottla certificates` made the old one, repeat that command with `--renew`.',
      "Replace the node's key store file. The node logs `reloaded the TLS stores` within seconds, without a restart.",
      "Check the other listeners' certificates and those of clients too. The doctor sees only one listener.",
    ],
    details: ['Rotate a certificate', 'docs/operate/tls.md#rotate-a-certificate'],
  },
  {
    title: 'A consumer is stuck',
    ids: ['stuck-consumer'],
    steps: [
      "Read the consumer's log. It may fail on the same record again and again, or wait for a database.",
      'If the log shows progress, wait. kafkajs commits only after a whole batch, so the lag can stand still for minutes.',
      "To skip a record, take its offset from that log. Stop all of the group's consumers, run `ottla groups " +
        'reset-offsets` with the next offset, and start them. The group never processes that record.',
    ],
    details: ['Reset offsets', 'docs/use/groups.md#reset-offsets'],
  },
  {
    title: 'A transaction blocks a group',
    ids: ['open-transaction'],
    steps: [
      "Find the transaction with `ottla transactions list --state open`. Leave the group's offsets as they are.",
      'Let its producer finish, restart that producer, or wait for the timeout. The group then continues by itself.',
      'To end it now, run `ottla transactions abort ID`. That discards its records in all partitions.',
    ],
    details: ['Troubleshooting transactions', 'docs/use/transactions.md#troubleshooting'],
  },
  {
    title: 'A transaction hangs',
    ids: ['hanging-transaction'],
    steps: [
      "No coordinator knows this transaction, so waiting does not help. Run the doctor's `ottla transactions abort`.",
      "Consumers with `read_committed` then continue, and skip the transaction's records.",
    ],
    details: ['Hanging transactions', 'docs/use/transactions.md#hanging-transactions'],
  },
  {
    title: 'Records are damaged',
    ids: ['records-damaged', 'replica-damaged', 'replica-repaired'],
    steps: [
      'Start every node that has a replica. If one has the records intact, the repair needs nothing else.',
      "Otherwise, if you have a copy of the segment's `.log` file, stop the node, put the file back, and start it.",
      "Without a copy, run the doctor's `ottla cluster give-up-damaged`. Only the damaged records are lost, and " +
        'consumers continue. If one flipped bit would explain the damage, the command shows it, and `--flip-bit` applies it.',
      'Check the disk and the memory of that machine.',
    ],
    details: ['Data corruption', 'docs/operate/corruption.md'],
  },
]

/** The findings that have a page of the manual instead of a runbook. */
const PAGES: Partial<Record<Incident, string>> = {
  'open-listener': 'docs/operate/security.md#listeners-without-authentication',
  'node-locked-out': 'docs/operate/tls.md#if-a-node-is-locked-out',
  'voter-not-super-user': 'docs/operate/acls.md#acls-for-brokers-and-controllers',
  'node-login-failed': 'docs/operate/tls.md#if-a-node-is-locked-out',
  uncleanable: 'docs/operate/disks.md#uncleanable-partitions',
  'records-lost': 'docs/operate/corruption.md#if-no-replica-has-the-records',
  'brokers-wiped': 'docs/reference/recovery.md#wiped-brokers',
  'records-set-aside': 'docs/operate/corruption.md#recover-records-that-were-set-aside',
  'stray-logs': 'docs/operate/corruption.md#recover-records-that-were-set-aside',
  'open-directory': 'docs/operate/file-permissions.md#close-an-open-directory',
  'other-history': 'docs/operate/quorum.md#another-history',
  'voter-address': 'docs/operate/quorum.md#new-addresses',
}

function pathOf({ title }: Runbook): string {
  return `${PAGE}#${title.toLowerCase().replaceAll(' ', '-')}`
}

/** Returns all runbooks by their path in the manual. */
export function listRunbooks(): Record<string, Runbook> {
  return Object.fromEntries(TABLE.map(({ ids: _, ...runbook }) => [pathOf(runbook), runbook]))
}

/** Returns the place in the manual that explains a finding, or null if its fix says everything. */
export function runbookOf(id: Incident): string | null {
  const runbook = TABLE.find(({ ids }) => ids.includes(id))
  return runbook === undefined ? (PAGES[id] ?? null) : pathOf(runbook)
}
