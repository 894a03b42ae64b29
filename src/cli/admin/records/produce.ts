import { createReadStream, statSync } from 'node:fs'
import type { Readable } from 'node:stream'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { readClusterName } from '../../../kafka-client/cluster-identity.js'
import { Failure, missing, usage } from '../../../kafka-client/failure.js'
import { ImportCheck } from '../../../kafka-client/imports/import-check.js'
import { readTopicRules } from '../../../kafka-client/imports/read-rules.js'
import { findExcess, limitsSize, type TopicRules } from '../../../kafka-client/imports/topic-rules.js'
import type { PartitionerName } from '../../../kafka-client/partitioners.js'
import { findTopics, partitionOf, type Topic, topicNames } from '../../../kafka-client/partitions.js'
import { Producer } from '../../../kafka-client/producer.js'
import { DateReader } from '../../../serde/files/csv-dates.js'
import { ENTRY_BYTES_MAX, type Entries, type InputEntry } from '../../../serde/files/entries.js'
import { type InputOptions, readEntries } from '../../../serde/files/input-formats.js'
import type { InputFormat } from '../../../serde/files/input-names.js'
import { inputOfBytes } from '../../../serde/files/lines.js'
import { RecordEncoder } from '../../../serde/files/record-encoder.js'
import type { PartInput, RecordInput, TextInput } from '../../../serde/files/record-input.js'
import { FormatError } from '../../../serde/formats/format.js'
import { guessSchemaId } from '../../../serde/framing.js'
import { RecordCodec } from '../../../serde/record-codec.js'
import { SchemaCache, SchemaLookup } from '../../../serde/registry/schema-lookup.js'
import { type Part, partIn, type RecordBytes } from '../../../serde/types.js'
import type { Pair } from '../../flag-values.js'
import { isStoredFile, rereadable } from '../../standard-files.js'
import { type AdminSession, interruptible } from '../session.js'
import { counted } from '../table.js'
import { readAll } from '../terminal.js'
import { type CodecFlags, openWritingCodec, wantsCodec } from './codec-options.js'
import { isRefusedDoubt, mayReplaceValues, refusingDoubts } from './doubtful-input.js'
import { chooseInputFormat, type ImportFlags } from './import-options.js'
import { ImportedRecord, ImportProgress, lineText } from './import-progress.js'
import { PartitionChooser } from './partition-chooser.js'
import { writeTombstones } from './tombstones.js'

interface ProduceOptions extends CodecFlags, ImportFlags {
  readonly key?: string
  readonly header?: readonly Pair[]
  readonly partition?: number
  readonly repartition?: boolean
  readonly partitioner?: PartitionerName
  readonly newTimestamps?: boolean
  readonly allowExpiry?: boolean
  readonly allowUnknownSchemas?: boolean
  readonly compression: CompressionType
  readonly tombstone?: boolean
  readonly dryRun?: boolean
  readonly force?: boolean
}

/** One run of the command. */
export interface Import {
  readonly session: AdminSession
  readonly options: ProduceOptions
  readonly topic: Topic
  readonly rules: TopicRules | null
  readonly warnings: ImportCheck
  readonly partitions: PartitionChooser
  readonly codec: RecordCodec
  readonly encoder: RecordEncoder
  readonly reading: InputOptions
  readonly progress: ImportProgress
  /** The name of the target cluster, if the input's schema ids must come from there. */
  readonly cluster: string | null
  /** Records with earlier timestamps existed before the import. For a file, it is Infinity. */
  readonly storedBeforeMs: number
  /** Reads standard input from its beginning, if it is a file that is read twice. */
  readonly reread: (() => Readable) | null
}

/** The destination of imported records. */
interface Sink {
  /** Takes a record. `isDoubtful` means that the broker will probably refuse it. */
  add(record: ImportedRecord, partition: number, isDoubtful: boolean): Promise<void> | void
  /** Handles an invalid record. It may throw to end the import. */
  refuse(message: string, error: FormatError): void
  /** Whether the sink needs no records after this one. */
  isDone?(entry: InputEntry): boolean
  /** Called after each chunk of the input. */
  pause(): Promise<void> | void
}

/** A dry run lists this many invalid records, and counts the others. */
const LISTED_PROBLEMS_MAX = 20
/** A file is read in chunks of this size. Each chunk may cause a request, so smaller ones take more CPU time. */
const CHUNK_BYTES = 512 * 1024
export const REMEDIES = {
  newTimestamps: '--new-timestamps',
  repartition: '--repartition',
  allowExpiry: '--allow-expiry',
}
const PARTS = ['key', 'value'] as const
const OTHER_SUBJECT = '--value-subject names another subject'
const TOMBSTONE_HINT = 'To delete the key, add --tombstone'
const FOREIGN_ID =
  'the record has a schema id of another cluster, which may mean another schema here. To translate the ids, give ' +
  'both `consume` and `produce` their --registry. If the clusters have the same schemas, add --allow-unknown-schemas'

export async function produce(session: AdminSession, options: ProduceOptions, name: string): Promise<void> {
  const note = (message: string) => session.terminal.note(`Note: ${message}.`)
  const format = chooseInputFormat(options, note)
  checkDateFlags(options)
  if (options.tombstone) checkTombstoneFlags(options, format)
  const codec = wantsCodec(session, options)
    ? await openWritingCodec(session, options, name)
    : new RecordCodec(name, new SchemaLookup(null, new SchemaCache()))
  const topic = await findTarget(session, name)
  if (options.partition !== undefined) partitionOf(topic, options.partition)
  const encoder = await RecordEncoder.open(codec, note)
  const reading: InputOptions = {
    ...options,
    format,
    isChosen: options.format !== undefined,
    note,
    isVerbatim: part => encoder.isVerbatim(part),
    schemaOf: part => ({ schema: encoder.schemaOf(part), message: codec.choiceOf(part).message }),
  }
  const { partitioner } = options
  const progress = new ImportProgress(options.startLine)
  const partitions = new PartitionChooser(session, topic, partitioner)
  // If the flags promise keys, look at the topic while we wait for its configs anyway.
  const hasKeys = format === 'lines' && (options.key ?? options.keySeparator) !== undefined
  const looksAhead = hasKeys && options.partition === undefined && !options.tombstone
  const readingRules = readTopicRules(session.client, name)
  const [rules, isReplacing] = await Promise.all([
    readingRules,
    readingRules.then(found => !options.force && mayReplaceValues(session.client, topic, found)),
    partitions.prepare(looksAhead, Date.now()),
  ])
  const target = { topic: name, partitionCount: topic.partitions.length, rules, partitioner, remedies: REMEDIES }
  const warnings = new ImportCheck(target, ({ kind, message }) => {
    const place = kind === 'partition' || options.raw ? '' : lineText(progress)
    // Repeated keys are often meant, as in the copy of a compacted topic.
    session.terminal.note(`${kind === 'compaction' ? 'Note' : 'Warning'}: ${place}${message}.`)
  })
  const cluster = format === 'lines' || options.allowUnknownSchemas ? null : await readClusterName(session.client)
  const { file = '-' } = options
  const { fd } = session.terminal.stdio.stdin
  const isRedirected = file === '-' && typeof fd === 'number' && isStoredFile(fd)
  const isFile = file === '-' ? isRedirected : statSync(file, { throwIfNoEntry: false })?.isFile() === true
  const mayExpire = rules?.cleanupPolicy.delete !== false && !options.allowExpiry
  const mayRefuseAny = () => isReplacing || partitions.mayRefuse || (mayExpire && rules !== null && limitsSize(rules))
  const isReadTwice = isFile && (format !== 'lines' || mayRefuseAny()) && !options.dryRun && !options.raw
  const storedBeforeMs = isFile ? Infinity : Date.now()
  const run = {
    session,
    options,
    topic,
    rules,
    warnings,
    partitions,
    codec,
    encoder,
    reading: isReplacing ? { ...reading, note: refusingDoubts(name, note) } : reading,
    progress,
    cluster,
    storedBeforeMs,
    reread: isReadTwice && isRedirected ? rereadable(fd) : null,
  }
  if (options.tombstone) return writeTombstones(run, () => inputOf(run))
  if (isReadTwice) {
    const quiet = { ...reading, note: isReplacing ? refusingDoubts(name, () => {}) : () => {} }
    const trial = { ...run, reading: quiet, warnings: new ImportCheck(target, () => {}) }
    await expectNoLoss(trial, entry => !mayRefuseAny() && (entry.isPlainData === true || !mayExpire))
  }
  await (options.dryRun ? check(run) : write(run))
}

function checkTombstoneFlags({ key, file }: ProduceOptions, format: InputFormat): void {
  if (key !== undefined && file !== undefined) throw usage('--tombstone takes either --key or a --file of keys')
  if (key === undefined && format !== 'lines') throw usage('--tombstone reads one key per line, not JSON or CSV')
}

function checkDateFlags(flags: ImportFlags): void {
  try {
    new DateReader(flags)
  } catch (error) {
    throw error instanceof FormatError ? usage(error.message) : error
  }
}

/** Describes the topic. A missing one is not created, even if the brokers would do so, because it may be a typo. */
export async function findTarget(session: AdminSession, name: string): Promise<Topic> {
  const [topic] = await findTopics(session.client, [name])
  if (topic !== undefined) return topic
  const problem = missing('topic', name, await topicNames(session.client)).message.replace(/[^?]$/, '$&.')
  throw new Failure(`${problem} To create it, run: ${session.formatCommand('topics', 'create', name)}`)
}

/** Reads a file once without writing, so that it is refused as a whole. A stream can only stop at such a record. */
async function expectNoLoss(run: Import, isDone: (entry: InputEntry) => boolean): Promise<void> {
  const progress = new ImportProgress(run.options.startLine)
  const input = inputOf(run)
  const refuse = (message: string, error: FormatError) => {
    throw error.cause instanceof Failure ? new Failure(`nothing was written. ${message}`, error.cause.status) : error
  }
  try {
    await copy({ ...run, progress }, input, { add: () => {}, refuse, pause: () => {}, isDone })
  } catch (error) {
    // The import itself stops at the same invalid record, and tells how to continue.
    if (!(error instanceof FormatError)) throw error
  } finally {
    input.destroy()
  }
}

async function write(run: Import): Promise<void> {
  const { session, options, topic, progress } = run
  const producer = await Producer.open(session.client, topic, options.compression)
  const input = inputOf(run)
  const summary = () => `Wrote ${counted(producer.acknowledged, 'record')} to ${topic.name}.`
  // A refusal fails the record's whole batch, while other partitions go on. So a doubtful record is sent alone, and the
  // import can continue at its line without repeats. If the broker accepts it, we stop trusting our doubts.
  let trustsDoubts = true
  const sendAlone = async (record: ImportedRecord, partition: number): Promise<void> => {
    await producer.flush()
    producer.add(record, partition)
    await producer.flush()
    trustsDoubts = false
  }
  const sink: Sink = {
    add: (record, partition, isDoubtful) =>
      isDoubtful && trustsDoubts ? sendAlone(record, partition) : producer.add(record, partition),
    refuse: (message, error) => {
      throw new Failure(message, error.cause instanceof Failure ? error.cause.status : undefined)
    },
    pause: async () => {
      await producer.send()
      if (!input.isTTY) session.terminal.progress(summary())
    },
  }
  try {
    await interruptible(async signal => {
      for (const stop of [signal, producer.failure]) stop.addEventListener('abort', () => input.destroy())
      try {
        await copy(run, input, sink)
      } catch (error) {
        if (!signal.aborted) throw error
      } finally {
        // Flush even after an invalid line. All earlier lines are then written, so the user can resume at that line.
        await producer.flush()
      }
    })
  } catch (error) {
    const advice = input.isTTY ? '' : progress.advice(producer)
    if (error instanceof Error && !options.raw) error.message = progress.refusedLine(producer) + error.message
    if (error instanceof Error && advice !== '') error.message = `${error.message.replace(/\.$/, '')}. ${advice}`
    throw error
  } finally {
    await session.show({ topic: topic.name, records: producer.acknowledged }, [summary()])
  }
}

async function check(run: Import): Promise<void> {
  const { session, topic, progress } = run
  const { terminal } = session
  const input = inputOf(run)
  let invalid = 0
  await copy(run, input, {
    add: () => {},
    refuse: message => {
      if (++invalid <= LISTED_PROBLEMS_MAX) terminal.note(message)
    },
    pause: () =>
      input.isTTY ? undefined : terminal.progress(`Checked ${counted(progress.count + invalid, 'record')}.`),
  })
  const summary =
    invalid === 0
      ? `would write ${counted(progress.count, 'record')} to ${topic.name}`
      : `${counted(progress.count, 'valid record')}, ${invalid} invalid`
  await session.show({ topic: topic.name, records: progress.count, invalid, dryRun: true }, [`Dry run: ${summary}.`])
  if (invalid > 0) throw new Failure(`the input has ${counted(invalid, 'invalid record')}`)
}

function inputOf({
  session: { terminal },
  options: { file },
  reread,
}: Import): Readable & { readonly isTTY?: boolean } {
  if (reread !== null) return reread()
  if (file !== undefined && file !== '-') return createReadStream(file, { highWaterMark: CHUNK_BYTES })
  if (terminal.stdio.stdin.isTTY) terminal.note('Type the records. Ctrl-D ends the input.')
  return terminal.stdio.stdin
}

async function copy(run: Import, input: Readable, sink: Sink): Promise<void> {
  const { options, encoder, progress } = run
  const key = options.key === undefined ? null : inputOfBytes(Buffer.from(options.key), encoder.isVerbatim('key'))
  const added = (options.header ?? []).map(([name, value]) => ({ key: name, value: Buffer.from(value) }))
  // Warn about a missing subject only if the user passed --registry. A registry from a profile applies to every
  // command, so it does not suggest that this topic should have a schema.
  let expectsSchema = typeof options.registry === 'string' && !options.valueFormat && encoder.isVerbatim('value')
  let mayMeanDeletion = key !== null && run.rules?.cleanupPolicy.compact === true
  const checkedParts = PARTS.filter(part => run.cluster !== null && subjectApplies(run, part))
  const subjects = checkedParts.map(part => ({ part, ids: new Set<number>() }))
  for await (const entries of options.raw ? rawEntries(input, encoder) : readEntries(input, run.reading)) {
    // These records have arrived together, so one reading of the clock serves them all.
    const nowMs = Date.now()
    for (const entry of entries) {
      try {
        if (!progress.enter(entry)) continue
        const given = entry.read()
        if (expectsSchema && isUnmarked(given.value)) {
          expectsSchema = false
          const subject = run.codec.subjectOf('value')
          const consequence = `so plain values stay as they are. ${OTHER_SUBJECT}`
          // If the keys have a schema, they explain why the user has named a registry.
          const kind = encoder.schemaOf('key') === null ? undefined : 'fact'
          run.reading.note(`the registry has no subject ${subject}, ${consequence}`, kind)
        }
        const headers = given.headers.length === 0 ? added : given.headers.concat(added)
        const encoding = encoder.encode({ key: key ?? given.key, value: given.value, headers })
        const encoded = encoding instanceof Promise ? await encoding : encoding
        for (let at = 0; at < subjects.length && given.schemaCluster === undefined; at++) {
          const { part, ids } = subjects[at]!
          const id = undecodedId(given, encoded, part)
          if (id !== undefined && !ids.has(id) && (await expectOwnId(run, id, part))) ids.add(id)
        }
        if (mayMeanDeletion && encoded.value?.length === 0) {
          mayMeanDeletion = false
          run.reading.note(`an empty value does not delete its key. ${TOMBSTONE_HINT}`)
        }
        const isPlaced = options.partition !== undefined || keptPartition(run, given) !== null
        const preparing = run.partitions.prepare(encoded.key !== null && !isPlaced, nowMs)
        if (preparing !== undefined) await preparing
        const sending = deliver(run, given, encoded, sink, nowMs)
        if (sending !== undefined) await sending
        if (sink.isDone?.(entry)) return
      } catch (caught) {
        const error = isRefusedDoubt(caught) ? refuseLoss(caught.message) : caught
        if (!(error instanceof FormatError)) throw error
        // If the registry is down, stop the import instead of reporting this record as invalid.
        if (run.codec.outage !== null) throw progress.stoppedBy(run.codec.outage)
        sink.refuse(options.raw ? error.message : progress.invalid(error), error)
      }
    }
    await sink.pause()
  }
  run.warnings.finish()
  if (key !== null && progress.line === 0) {
    throw new Failure(`the input has no value for --key, so nothing was written. ${TOMBSTONE_HINT}`)
  }
  if (options.startLine !== undefined && !progress.hasStarted) {
    run.reading.note(`the input has no records from line ${options.startLine.line} on`, 'fact')
  }
}

/** Whether the registry has a subject for the part, and no flag names another schema or format. */
function subjectApplies({ codec, encoder }: Import, part: Part): boolean {
  return encoder.schemaOf(part) !== null && codec.choiceOf(part).schema === undefined
}

/** Returns the schema id of a key or value whose input has not named a schema. */
function undecodedId(given: RecordInput, { key, value, headers }: RecordBytes, part: Part): number | undefined {
  const input = partIn(given, part)
  const isUndecoded = isUnmarked(input) || (input as TextInput | null)?.format === 'base64'
  const id = isUndecoded && guessSchemaId({ key, value, headers, timestamp: given.timestamp ?? 0 }, part)
  return typeof id === 'number' ? id : undefined
}

/**
 * Refuses a schema id that belongs to another subject. For a file that does not name its cluster, such as the output
 * of kcat, that is the only sign of a foreign id. Returns whether the topic's subject has the id. Throws FormatError.
 */
async function expectOwnId({ codec }: Import, id: number, part: Part): Promise<boolean> {
  if ((await codec.ownIds(part)).includes(id)) return true
  // An id that the registry lacks may be binary data. Nobody reads it with a wrong schema.
  if ((await codec.schemaById(id, part).catch(() => null)) === null) return false
  const fact = `the ${part} has the schema id ${id}, which is no version of ${codec.subjectOf(part)}`
  throw refuseLoss(`${fact}. Export it with --registry, or add --allow-unknown-schemas if the id is right`, 4)
}

/** Gives an encoded record its partition and time, checks it, and passes it to the sink. Throws FormatError. */
function deliver(
  run: Import,
  given: RecordInput,
  { key, value, headers }: RecordBytes,
  sink: Sink,
  nowMs: number,
): Promise<void> | void {
  const { options, progress, rules, warnings } = run
  const timestamp = options.newTimestamps ? null : (given.timestamp ?? null)
  const incoming = { key, value, headers, timestamp, partition: keptPartition(run, given) }
  const excess = rules !== null && options.compression === 'none' ? findExcess(incoming, rules) : null
  const refusal = warnings.explainRefusal(incoming, nowMs) ?? (excess && `the record ${excess}`)
  // Only a dry run refuses in the broker's place. A real import lets the broker decide, whose clock may differ.
  if (options.dryRun && refusal !== null) throw new FormatError(refusal)
  if (run.cluster !== null && (given.schemaCluster ?? run.cluster) !== run.cluster) throw refuseLoss(FOREIGN_ID, 4)
  const record = new ImportedRecord(incoming, timestamp ?? nowMs, progress)
  const partition = options.partition ?? incoming.partition ?? choosePartition(run, record)
  const isStored = run.storedBeforeMs === Infinity || (timestamp ?? Infinity) < run.storedBeforeMs
  const loss = options.allowExpiry ? null : warnings.explainLoss(incoming, partition, nowMs, isStored)
  if (loss !== null) throw refuseLoss(loss)
  progress.count++
  warnings.add(incoming, partition, nowMs)
  return sink.add(record, partition, refusal !== null)
}

/** Throws FormatError, so that the import stops at this record and tells how to continue. */
function choosePartition({ partitions }: Import, record: ImportedRecord): number {
  try {
    return partitions.choose(record)
  } catch (error) {
    throw error instanceof Failure ? refuseLoss(`${error.message}, or add --partition`) : error
  }
}

/** Refuses a record that the broker would accept, but that consumers would not get as it was meant. */
function refuseLoss(message: string, status?: number): FormatError {
  return new FormatError(message, { cause: new Failure(message, status) })
}

function isUnmarked(input: PartInput): boolean {
  if (input === null || input instanceof Uint8Array) return input !== null
  return (input.format ?? input.schemaId ?? input.subject ?? input.message) === undefined
}

async function* rawEntries(input: Readable, encoder: RecordEncoder): Entries {
  const bytes = await readAll(input, ENTRY_BYTES_MAX)
  const read: InputEntry['read'] = () => ({
    key: null,
    value: inputOfBytes(bytes, encoder.isVerbatim('value')),
    headers: [],
  })
  yield [{ line: 1, lastLine: 1, read }]
}

/** Returns the partition that the input names, or null if it names none or a flag overrides it. Throws FormatError. */
function keptPartition({ options, topic }: Import, { partition }: RecordInput): number | null {
  if (partition === undefined || options.partition !== undefined || options.repartition) return null
  if (partition < topic.partitions.length) return partition
  throw new FormatError(
    `topic '${topic.name}' has no partition ${partition}; add --repartition to choose partitions by the key`,
  )
}
