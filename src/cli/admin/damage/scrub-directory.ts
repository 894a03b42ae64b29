/** `ottla cluster scrub --dir`: checks the logs of a stopped node. It changes no file. */

import { lockName } from '#storage/directory/log-directory.js'
import { type Disk, isDiskError, type Lock } from '#storage/disk.js'
import { parseFolderName } from '#storage/file-names.js'
import { checkFolder } from '#storage/integrity/offline-check.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { unique } from '../../../base/lists.js'
import { Failure, suggestion } from '../../../kafka-client/failure.js'
import { sentence } from '../../../runtime/text.js'
import { offsetsText } from '../../../tools/doctor/damage.js'
import type { AdminSession } from '../session.js'
import { logDirectoriesAt } from '../set-aside/tasks.js'
import { counted, sizeText } from '../table.js'
import type { Terminal } from '../terminal.js'

interface Options {
  readonly dir: string
  readonly topic?: string
}

const NEXT_STEP = 'Start the node, and run `ottla cluster scrub` to repair its partitions from the other replicas.'

export async function scrubDirectory(session: AdminSession, { dir, topic }: Options): Promise<void> {
  const disk = nodeDisk()
  const directories = unique(logDirectoriesAt(disk, dir))
  const locks: (Lock | null)[] = []
  try {
    for (const directory of directories) locks.push(lockDirectory(disk, directory, session.terminal))
    const all = directories.flatMap(directory => listLogs(disk, directory))
    const logs = all.filter(log => (topic ?? log.topic) === log.topic)
    if (topic !== undefined && logs.length === 0) {
      const topics = all.map(log => log.topic)
      throw new Failure(`${dir} has no log of topic '${topic}'${suggestion(topic, topics)}`)
    }
    await checkLogs(session, disk, logs)
  } finally {
    for (const lock of locks) lock?.release()
  }
}

/** Locks the log directory during the check, because the writes of a running broker would look like damage. */
function lockDirectory(disk: Disk, directory: string, terminal: Terminal): Lock | null {
  const path = `${directory}/${lockName}`
  // Without a lock file, no broker is running. Skip the lock then, because taking it would create the file.
  if (!disk.exists(path)) return null
  try {
    const lock = disk.lock(path)
    if (lock !== null) return lock
  } catch (error) {
    if (!isDiskError(error)) throw error
    // The lock needs write access, which a snapshot of a volume may not give.
    terminal.note(`Warning: cannot tell whether a node is using ${directory}: ${(error as Error).message}`)
    return null
  }
  throw new Failure(`a running node is using ${directory}. Stop it, or run \`ottla cluster scrub\` without --dir`)
}

/** The logs that a node would load, including the metadata log. */
function listLogs(disk: Disk, directory: string) {
  return disk.list(directory).flatMap(({ name, isDirectory }) => {
    const parsed = isDirectory ? parseFolderName(name) : null
    if (parsed === null || parsed.state === 'delete' || parsed.state === 'stray') return []
    return { topic: parsed.topic, partition: parsed.partition, folder: `${directory}/${name}` }
  })
}

async function checkLogs(session: AdminSession, disk: Disk, logs: ReturnType<typeof listLogs>): Promise<void> {
  const damaged = []
  const unchecked: { readonly folder: string; readonly message: string }[] = []
  let checkedBytes = 0
  for (const [index, log] of logs.entries()) {
    const onBytes = (bytes: number) => {
      checkedBytes += bytes
      session.terminal.progress(`Checked ${sizeText(checkedBytes)}; log ${index + 1} of ${logs.length}`)
    }
    try {
      for (const damage of await checkFolder(disk, log.folder, onBytes)) damaged.push({ ...log, ...damage })
    } catch (error) {
      if (!isDiskError(error)) throw error
      unchecked.push({ folder: log.folder, message: (error as Error).message })
    }
  }

  const checkedLogs = logs.length - unchecked.length
  const intact = damaged.length + unchecked.length === 0
  await session.show({ intact, checkedLogs, checkedBytes, damaged, unchecked }, [
    `Checked ${sizeText(checkedBytes)} in ${counted(checkedLogs, 'log')}.${intact ? ' Found no damage.' : ''}`,
    ...damaged.flatMap(one => [
      `${one.folder} has damage in ${one.toOffset > one.fromOffset ? offsetsText([one]) : one.file}.`,
      `  Cause: ${sentence(one.reason)}`,
    ]),
    ...unchecked.map(({ folder, message }) => `Not checked: ${folder}: ${message}`),
    ...(damaged.length > 0 ? [NEXT_STEP] : []),
  ])
  const folders = unique(damaged.map(({ folder }) => folder))
  if (folders.length > 0) throw new Failure(`found damage in ${counted(folders.length, 'log')}`)
  if (!intact) throw new Failure(`cannot read ${counted(unchecked.length, 'log')}`)
}
