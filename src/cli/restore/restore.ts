/** `ottla restore`. docs/operate/restore.md describes it. */
import { nodeDisk } from '#storage/system/node-disk.js'
import { groupBy, sum } from '../../base/lists.js'
import type { Environment } from '../../config/sources.js'
import { Failure, Status } from '../../kafka-client/failure.js'
import { isDamage } from '../../tools/backup/format/document.js'
import type { ExpiringTopic } from '../../tools/backup/restore/expiry.js'
import { Restore } from '../../tools/backup/restore/restore.js'
import { textOfTime } from '../../tools/backup/restore/source.js'
import { withDestination } from '../admin/backup/destination.js'
import { reportFailure } from '../admin/session.js'
import { counted, sizeText } from '../admin/table.js'
import { type Stdio, Terminal } from '../admin/terminal.js'
import { planClosedStart } from './closed-start.js'
import { announceCut, describeLacks, findLacks, INCOMPLETE_STATUS, type RestoreScope } from './incomplete.js'
import { expectNoLockout } from './lockout.js'
import { isIntoCluster, parseChoices, type RestoreFlags } from './restore-flags.js'
import { type RestoreTarget, resolveRestoreTarget } from './restore-target.js'

/** The limit on open files. It is low because a user's shell often has a lower `ulimit -n` than a service. */
const OPEN_FILES_MAX = 512
const DAMAGE_REMEDY =
  'Restore an earlier backup with --backup, or add --exclude with the topics that `ottla backup verify` names'

/** Runs `ottla restore`. Resolves with the exit status. */
export async function restore(
  source: string,
  flags: RestoreFlags,
  stdio: Stdio,
  env: Environment = {},
): Promise<number> {
  const terminal = new Terminal(stdio)
  /** The exit status, once the restore is done. */
  let status: number | null = null
  try {
    if (isIntoCluster(flags)) {
      const { restoreIntoCluster } = await import('./into-cluster.js')
      return await restoreIntoCluster(source, flags, stdio, env)
    }
    const choices = { ...parseChoices(flags), addScram: flags.addScram }
    const target = await resolveRestoreTarget(flags)
    await withDestination(source, async (store, signal) => {
      const restore = await Restore.prepare({
        ...choices,
        ...target,
        store,
        disk: nodeDisk({ openFilesMax: OPEN_FILES_MAX }),
        signal,
      })
      await carryOut(restore, target, flags, terminal)
      const lacks = findLacks(restore.manifest, scopeOf(choices))
      if (flags.dryRun)
        await terminal.print([...announceCut(lacks, restore.cutProblems), 'Dry run: nothing was written.'])
      status =
        flags.dryRun || lacks.length === 0
          ? Status.OK
          : reportFailure(terminal, new Failure(describeLacks(lacks, restore.cutProblems), INCOMPLETE_STATUS))
    })
    return status ?? Status.FAILED
  } catch (error) {
    // A Ctrl-C that came too late to stop the restore is not a failure.
    if (status !== null) return status
    return reportFailure(
      terminal,
      isDamage(error) ? new Failure(`${error.message}. ${DAMAGE_REMEDY}`) : error,
      flags.json,
    )
  } finally {
    terminal.endProgress()
  }
}

function scopeOf({ topics = [], exclude = [] }: ReturnType<typeof parseChoices>): RestoreScope {
  return { selection: { topics, exclude }, restoresGroups: true, restoresSchemas: true, restoresCluster: true }
}

async function carryOut(restore: Restore, target: RestoreTarget, flags: RestoreFlags, terminal: Terminal) {
  const closed = planClosedStart(restore.manifest, target, flags)
  await expectNoLockout(restore.plan, target)
  const start = await resolveRestoreTarget({ ...flags, override: { ...flags.override, ...closed.override } })
  await terminal.print([
    ...summaryOf(restore, target),
    ...restore.notes.map(note => `Note: ${note.replace(/\.?$/, '.')}`),
  ])
  if (!flags.allowExpiry) await restore.expectNoOverdueRecords(Date.now())
  const known = restore.expiringTopics(Date.now())
  warnOfRetention(known, terminal)
  if (flags.dryRun) return
  const nodeIds = target.nodes.map(({ config }) => config.node.nodeId)
  const total = sizeText(restore.bytesOf(nodeIds, 'partitions'))
  let done = 0
  try {
    await restore.run(bytes => terminal.progress(`${sizeText((done += bytes))} of ${total}`))
  } catch (error) {
    terminal.note('The restore has not finished, so no node starts with what it has written. It can be run again.')
    throw error
  }
  closed.save?.()
  start.keepConfigs()
  const further = restore.expiringTopics(Date.now()).filter(({ name }) => !known.some(one => one.name === name))
  warnOfRetention(further, terminal)
  await terminal.print([`Restored. To start: ${start.startCommand}`, ...closed.advice])
}

function summaryOf(restore: Restore, { nodes, brokers }: RestoreTarget): string[] {
  const { id, timeMs, clusterId, topics, groups, acls, quotas } = restore.manifest
  const contents = [
    counted(topics.length, 'topic'),
    counted(sum(topics.map(({ partitions }) => partitions.length)), 'partition'),
    counted(groups.filter(({ offsets }) => offsets.length > 0).length, 'group'),
    counted(acls.length, 'ACL'),
    counted(quotas.length, 'quota'),
  ]
  return [
    `Backup ${id} of cluster ${clusterId} from ${textOfTime(timeMs)}: ${contents.join(', ')}.`,
    `New cluster ${restore.plan.clusterId} with ${counted(brokers.length, 'broker')}.`,
    ...nodes.map(({ config: { node } }) => {
      const directories = node.roles.broker ? node.logDirs.join(', ') : node.metadataLogDir
      return `Node ${node.nodeId}: ${sizeText(restore.bytesOf([node.nodeId], 'replicas'))} in ${directories}.`
    }),
  ]
}

function warnOfRetention(topics: readonly ExpiringTopic[], terminal: Terminal): void {
  for (const [limit, some] of groupBy(topics, topic => topic.limit)) {
    const names = some.map(({ name }) => name).join(', ')
    terminal.note(
      `Warning: soon after the start, retention will delete old records of ${names}. The limit is ${limit}. ` +
        'To keep them, restore into empty directories with --keep-old-records.',
    )
  }
}
