/** `ottla produce --tombstone`: deletes the key of --key, or the key on each line of the input. */
import type { Readable } from 'node:stream'
import { Failure } from '../../../kafka-client/failure.js'
import { Producer } from '../../../kafka-client/producer.js'
import { printable } from '../../../runtime/text.js'
import { readEntries } from '../../../serde/files/input-formats.js'
import { inputOfBytes } from '../../../serde/files/lines.js'
import type { PartInput } from '../../../serde/files/record-input.js'
import { FormatError } from '../../../serde/formats/format.js'
import { counted } from '../table.js'
import { codecOf } from './codec-options.js'
import { atLine } from './import-progress.js'
import { KeySearch } from './key-search.js'
import type { Import } from './produce.js'

/** This many keys that the topic lacks are named, and the others are counted. */
const NAMED_KEYS_MAX = 20
const KEYS_MAX = 100_000
const RECORDS_PER_SEND = 1000

export async function writeTombstones(run: Import, openInput: () => Readable): Promise<void> {
  const { session, options, topic, rules } = run
  if (rules?.cleanupPolicy.compact === false) {
    session.terminal.note(
      `Warning: ${topic.name} is not compacted, so a tombstone removes none of its records (docs/operate/erase.md).`,
    )
  }
  const keys = await readKeys(run, openInput)
  // Decode stored keys with their own schemas. A schema file would hide the fields that it lacks.
  const codec = run.codec.choiceOf('key').schemaId === undefined ? run.codec : await codecOf(session, {}, topic.name)
  const search = options.partition === undefined && options.partitioner === undefined ? new KeySearch(codec) : null
  for (const { key } of keys) await search?.add(key)
  await search?.run(session, topic)

  const added = (options.header ?? []).map(([name, value]) => ({ key: name, value: Buffer.from(value) }))
  const timestamp = Date.now()
  const tombstones = keys.flatMap(({ key }) => {
    const guess = { key, value: null, headers: added, timestamp }
    if (search === null) return [{ ...guess, partition: options.partition ?? run.partitions.choose(guess) }]
    return search.find(key).map(one => ({ ...guess, ...one, headers: [...one.headers, ...added] }))
  })

  const result = { topic: topic.name, records: tombstones.length }
  const summary = `${counted(tombstones.length, 'tombstone')} to ${topic.name}.`
  if (options.dryRun) {
    await session.show({ ...result, invalid: 0, dryRun: true }, [`Dry run: would write ${summary}`])
  } else {
    const producer = await Producer.open(session.client, topic, options.compression)
    for (const [at, tombstone] of tombstones.entries()) {
      producer.add(tombstone, tombstone.partition)
      if (at % RECORDS_PER_SEND === RECORDS_PER_SEND - 1) await producer.send()
    }
    await producer.flush()
    await session.show(result, [`Wrote ${summary}`])
  }

  // A key that was not found gets no tombstone. It would delete nothing, and later look like the proof of an erasure.
  const absent = keys.filter(({ key }) => search?.find(key).length === 0).map(({ text }) => printable(text))
  if (absent.length === 0) return
  const more = absent.length > NAMED_KEYS_MAX ? ` and ${absent.length - NAMED_KEYS_MAX} more` : ''
  const [noun, pronoun] = absent.length === 1 ? ['key', 'it'] : ['keys', 'them']
  throw new Failure(
    `${topic.name} has no value for the ${noun} ${absent.slice(0, NAMED_KEYS_MAX).join(', ')}${more}, so no ` +
      `tombstone is written for ${pronoun}. Give a whole key as \`consume --verbose\` shows it, and add ` +
      '--key-format hex if it is binary',
  )
}

/** Reads and encodes all keys first, so that nothing is deleted if one of them is invalid. */
async function readKeys({ options, encoder, reading }: Import, openInput: () => Readable) {
  const keys: { readonly key: Uint8Array; readonly text: string }[] = []
  const add = async (input: PartInput) => {
    const { key } = await encoder.encode({ key: input, value: null, headers: [] })
    const text = input instanceof Uint8Array ? Buffer.from(input).toString() : input!.text
    if (keys.push({ key: Buffer.from(key!), text }) > KEYS_MAX) {
      throw new Failure(`the input has more than ${KEYS_MAX} keys. Split it`)
    }
  }
  if (options.key !== undefined) {
    await add(inputOfBytes(Buffer.from(options.key), encoder.isVerbatim('key')))
    return keys
  }
  // The reader returns each line as a value. It skips blank lines, because no line counts as verbatim.
  const lines = { ...reading, format: 'lines', isChosen: true, isVerbatim: () => false } as const
  for await (const entries of readEntries(openInput(), lines)) {
    for (const { line, read } of entries) {
      try {
        await add(read().value)
      } catch (error) {
        if (!(error instanceof FormatError)) throw error
        throw new Failure(`nothing was written. ${atLine({ line, item: 1 }, error.message)}`)
      }
    }
  }
  return keys
}
