import { groupBy, sum } from '../../../base/lists.js'
import { checkStart, offsetOrTime, warnBeyondEnd } from '../../../kafka-client/admin/beyond-end.js'
import { groupOffsets } from '../../../kafka-client/admin/group-offsets.js'
import { expectNoMembers, findGroup } from '../../../kafka-client/admin/groups.js'
import type { Client } from '../../../kafka-client/client.js'
import { readClusterName } from '../../../kafka-client/cluster-identity.js'
import { Consumer, type ConsumerOptions, type PartitionCursor } from '../../../kafka-client/consumer.js'
import { Failure, usage } from '../../../kafka-client/failure.js'
import { type LogPosition, listRanges, offsetsAt } from '../../../kafka-client/offsets.js'
import { getPartitions, nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { type AdminSession, interruptible } from '../session.js'
import { counted } from '../table.js'
import type { Terminal } from '../terminal.js'
import { findFilterFlag } from './filter.js'
import { LastValues } from './last-values.js'
import { MissingRecords } from './missing-records.js'
import { type HiddenRange, hiddenWarning, TransactionWatch } from './open-transactions.js'
import { RecordPrinter } from './printer.js'
import type { RecordOutput } from './record-output.js'
import { Selection, type SelectionOptions } from './selection.js'

export interface ConsumeOptions extends SelectionOptions {
  readonly group?: string
  /** True for --commit, and false for --no-commit. */
  readonly commit?: boolean
  readonly partition?: readonly number[]
  readonly from?: LogPosition
  readonly until?: LogPosition
  readonly uncommitted?: boolean
  readonly allowGaps?: boolean
  readonly table?: boolean
}

/** How often `--table` reads the records that have arrived meanwhile, before it gives up. */
const CATCH_UPS_MAX = 20

export async function consume(
  session: AdminSession,
  options: ConsumeOptions,
  topics: readonly string[],
): Promise<void> {
  const { terminal } = session
  const { group, commit } = options
  if (commit && group === undefined) throw usage('--commit needs --group')
  const doubt = findCommitDoubt(options, terminal)
  if (group !== undefined && commit === undefined && doubt !== null) {
    terminal.note(
      `Note: group '${group}' keeps its offsets, because ${doubt}. To commit all that is read, add --commit.`,
    )
  }
  const committingGroup = (commit ?? doubt === null) ? group : undefined
  const printer = new RecordPrinter(terminal, options, committingGroup !== undefined && terminal.isAppending)
  if (options.json || (options.csv && !options.columns)) printer.cluster = await readClusterName(session.client)
  return readInto(printer, session, { ...options, committingGroup }, topics)
}

/** Says why a commit could pass records that nobody has seen. Returns null if it cannot. */
function findCommitDoubt(options: ConsumeOptions, terminal: Terminal): string | null {
  const filter = findFilterFlag(options)
  if (filter !== undefined) return `${filter} leaves records out`
  if (terminal.lacksOutput) return 'standard output is closed or discarded'
  // A write to a pipe succeeds as soon as the bytes are in its buffer. The reader may exit without looking at them.
  return terminal.isPiped ? 'the reader of a pipe may drop records' : null
}

/** Reads the topics, and passes the selected records to the output. */
export function readInto(
  output: RecordOutput,
  session: AdminSession,
  options: ConsumeOptions,
  topics: readonly string[],
): Promise<void> {
  const work = (signal: AbortSignal) => read(output, session, options, topics, signal)
  // Without offsets to commit, Ctrl-C may end the process at once.
  return options.committingGroup === undefined ? work(new AbortController().signal) : interruptible(work)
}

async function read(
  output: RecordOutput,
  session: AdminSession,
  options: ConsumeOptions,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { client, terminal } = session
  const warn = (message: string) => terminal.note(`Warning: ${message}`)
  const selection = new Selection(session, options, output, signal)
  await selection.open(topics)
  const { cursors, hidden, isOvertaken } = await openCursors(session, options, topics, warn)
  const missing = new MissingRecords(client, warn)
  if (isOvertaken && !options.allowGaps) missing.onOvertaken()
  const reading = {
    isCommitted: !options.uncommitted,
    takesNewPartitions: options.follow === true && options.partition === undefined,
    signal,
    warn,
    ...(!options.allowGaps && { onGap: missing.onGap, onOvertaken: missing.onOvertaken }),
  }
  const consumer = new Consumer(client, cursors, reading)
  const transactions = options.follow && !options.uncommitted ? new TransactionWatch(warn) : null
  const commit = committer(client, consumer, output, options.committingGroup)
  await commit()
  try {
    const table = options.table ? await readTable(session, options, selection, cursors, reading) : null
    for await (const portions of table === null ? consumer.responses() : [table.portions()]) {
      await selection.print(portions).finally(commit)
      if (selection.isDone) break
      transactions?.check(consumer.cursors)
      const left = sum(consumer.cursors.map(({ offset, end }) => Math.max(end - offset, 0)))
      if (!options.follow && !terminal.isPiped) {
        terminal.progress(`${counted(selection.printed, 'record')} ${output.verb}, ${left} left to read`)
      }
    }
  } finally {
    selection.report()
  }
  // Warn that open transactions hide records, unless the record limit was reached anyway. With `--from -N`, always
  // warn, because the user asked for the newest records, and those are the hidden ones.
  const isMissing = !selection.isDone || (options.from !== undefined && 'beforeEnd' in options.from)
  const warning = isMissing ? hiddenWarning(hidden) : null
  if (warning !== null) warn(warning)
  await selection.finish()
  if (!signal.aborted && !terminal.isClosed) missing.check()
}

/**
 * Reads the last value of each key. Compaction may remove a value before we read it, in favour of one that lies beyond
 * the end that we have chosen. So after each pass that has met a gap, we also read the records that have arrived since.
 */
async function readTable(
  { client, terminal }: AdminSession,
  { until }: ConsumeOptions,
  selection: Selection,
  first: readonly PartitionCursor[],
  reading: ConsumerOptions,
): Promise<LastValues> {
  const table = new LastValues()
  for (let cursors = first, count = 0; cursors.length > 0; count++) {
    if (count > CATCH_UPS_MAX) throw new Failure('compaction keeps removing records before they are read')
    const withGaps = new Set<PartitionCursor>()
    const onGap: ConsumerOptions['onGap'] = async (cursor, gap) => {
      withGaps.add(cursor)
      await reading.onGap?.(cursor, gap)
    }
    for await (const portions of new Consumer(client, cursors, { ...reading, onGap }).responses()) {
      for await (const { cursor, records } of portions) {
        for (const record of records) if (await selection.mayHaveKey(cursor, record)) table.add(cursor, record)
      }
      const left = sum(cursors.map(({ offset, end }) => Math.max(end - offset, 0)))
      if (!terminal.isPiped) terminal.progress(`${left} left to read`)
    }
    const unsure = until === undefined ? [...withGaps] : []
    const ranges = unsure.length === 0 ? [] : await listRanges(client, unsure, { isCommitted: true })
    cursors = unsure.map((cursor, at) => ({ ...cursor, end: ranges[at]!.end })).filter(one => one.offset < one.end)
  }
  for (const warning of table.warnings()) reading.warn(warning)
  return table
}

async function openCursors(
  session: AdminSession,
  options: ConsumeOptions,
  topics: readonly string[],
  warn: (message: string) => void,
): Promise<{ readonly cursors: PartitionCursor[]; readonly hidden: HiddenRange[]; readonly isOvertaken: boolean }> {
  const { client } = session
  const { group, from = { offset: 0 }, until = { beforeEnd: 0 } } = options
  const partitions = await getPartitions(client, topics, options.partition)
  const found = group === undefined ? null : await findGroup(client, group)
  if (found?.type === 'share') throw new Failure(`group '${group}' is a share group, which commits no offsets`)
  if (options.committingGroup !== undefined) expectNoMembers(found)
  const committed = group === undefined ? [] : await groupOffsets(client, group).read()
  const resumed = new Map(committed.map(one => [nameOf(one), one.offset]))
  // Request the high watermarks before the last stable offsets. In the other order, records that arrive between the two
  // requests would seem to be hidden by an open transaction.
  const whole = await listRanges(client, partitions)
  const ranges = options.uncommitted ? whole : await listRanges(client, partitions, { isCommitted: true })
  // Validate the user's offsets against the high watermark, because those beyond the last stable offset exist too.
  const existing = ranges.map((range, at) => ({ ...range, end: Math.max(range.end, whole[at]!.end) }))
  for (const range of existing) {
    const offset = resumed.get(nameOf(range)) ?? 0
    if (offset <= range.end) continue
    throw new Failure(
      `group '${group}' has the offset ${offset} in ${nameOf(range)}, which ends at ${range.end}, so it would skip ` +
        `new records. To read the partition from its start, run: ${resetCommand(session, group!, range, 'earliest')}`,
    )
  }
  const isFromGiven = options.from !== undefined && options.partition === undefined
  for (const range of isFromGiven ? findAdded(ranges, committed) : []) {
    resumed.set(nameOf(range), range.start)
    if (range.start === range.end) continue
    session.terminal.note(`Note: ${nameOf(range)} is new to group '${group}', so it is read from its start.`)
  }
  const start = offsetOrTime(existing, from, warn)
  const end = offsetOrTime(existing, until, warn)
  const unread = existing.filter(range => !resumed.has(nameOf(range)))
  checkStart(unread, start, warn)
  // An --until offset beyond the end of a partition cannot make the user miss records, so only warn.
  if ('offset' in end) warnBeyondEnd(existing, () => end.offset, warn)
  const starts = await offsetsAt(client, ranges, start)
  const ends = await offsetsAt(client, ranges, end)
  const cursors = ranges.map(({ topic, partition }, at) => ({
    topic,
    partition,
    offset: resumed.get(nameOf({ topic, partition })) ?? starts[at]!,
    end: options.follow ? Infinity : ends[at]!,
  }))
  // Retention may have deleted records that the group had not read yet.
  const isOvertaken = cursors.some(({ offset, end }, at) => offset < Math.min(ranges[at]!.start, end))
  const hidesNothing = options.follow || ranges.every((range, at) => range.end === existing[at]!.end)
  if (hidesNothing) return { cursors, hidden: [], isOvertaken }
  const wantedStarts = await offsetsAt(client, existing, start)
  const wantedEnds = await offsetsAt(client, existing, end)
  const hidden = ranges.map((range, at) => {
    const wantedStart = resumed.get(nameOf(range)) ?? wantedStarts[at]!
    return { ...range, start: Math.max(range.end, wantedStart), end: wantedEnds[at]! }
  })
  return { cursors, hidden, isOvertaken }
}

/**
 * Returns the partitions that were added since a group read their topic. A run commits all partitions, so the group
 * has offsets for exactly the first ones. --from was meant for the first run, and must not skip what came later.
 */
function findAdded<T extends TopicPartition>(partitions: readonly T[], committed: readonly TopicPartition[]): T[] {
  const byTopic = groupBy(committed, ({ topic }) => topic)
  return partitions.filter(({ topic, partition }) => {
    const known = byTopic.get(topic)
    return known !== undefined && partition >= known.length && known.every(one => one.partition < known.length)
  })
}

/** Returns the command line that moves a group's offset in one partition. */
export function resetCommand(session: AdminSession, group: string, id: TopicPartition, to: string): string {
  const place = ['--topic', id.topic, '--partition', `${id.partition}`, '--to', to]
  return session.formatCommand('groups', 'reset-offsets', group, ...place)
}

/** Returns a function that commits the cursors that have moved since its last call, as far as the output confirms. */
function committer(client: Client, consumer: Consumer, output: RecordOutput, group: string | undefined) {
  const committed = new Map<string, number>()
  return async (): Promise<void> => {
    if (group === undefined) return
    const moved = output.confirm(consumer.cursors).filter(cursor => committed.get(nameOf(cursor)) !== cursor.offset)
    if (moved.length > 0) await groupOffsets(client, group).write(moved)
    for (const cursor of moved) committed.set(nameOf(cursor), cursor.offset)
  }
}
