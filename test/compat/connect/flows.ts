/** Compares a topic and its groups with the copy that MirrorMaker 2 makes. */
import assert from 'node:assert/strict'
import { check, type SuiteContext } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { kcat } from '../mixed/mixed-cluster.js'
import { commitOffsets, committedOffsets } from './offsets.js'

export const PARTITIONS = 3
/** MirrorMaker works when it has copied this many more records in each direction. */
const GOES_ON_RECORDS = 200
export const GO_ON_MS = 180_000
/** The time between two reads of a whole topic, ms. */
const READ_INTERVAL_MS = 1000
/** The part of the records that the group `behind` has read. Later than the restart of MirrorMaker, see `groupChecks`. */
const READ_PART = 0.8

/** A topic that MirrorMaker copies from one cluster to the other. */
export interface Flow {
  readonly name: string
  readonly source: string
  readonly target: string
  readonly topic: string
  /** The name of the copy begins with the alias of the source. */
  readonly copy: string
}

interface ReadRecord {
  readonly partition: number
  readonly offset: number
  readonly value: string
}

/** Returns the records of a topic with their offsets. Throws if the topic does not exist. */
async function read(bootstrap: string, topic: string): Promise<ReadRecord[]> {
  const settings = ['-X', 'isolation.level=read_committed', '-f', '%p %o %s\n']
  const text = await kcat(['-b', bootstrap, '-C', '-t', topic, '-e', '-q', ...settings])
  return text
    .split('\n')
    .filter(line => line !== '')
    .map(line => {
      const [partition, offset, ...value] = line.split(' ')
      return { partition: Number(partition), offset: Number(offset), value: value.join(' ') }
    })
}

export async function sequenceOf({ target, copy }: Flow): Promise<string[]> {
  return (await read(target, copy)).map(({ partition, value }) => `${partition} ${value}`)
}

/** Waits until all flows have more copied records. */
export async function goOn(flows: readonly Flow[]): Promise<void> {
  const count = async ({ target, copy }: Flow) => (await read(target, copy).catch(() => [])).length
  const before = await Promise.all(flows.map(count))
  for (const [index, flow] of flows.entries()) {
    await eventually(
      async () => {
        const more = (await count(flow)) - before[index]!
        assert.ok(more >= GOES_ON_RECORDS, `${flow.name}: ${more} more records`)
      },
      GO_ON_MS,
      READ_INTERVAL_MS,
    )
  }
}

/**
 * Commits offsets of two groups in the source and compares them with those in the target. MirrorMaker translates only
 * offsets that are later than its own start, and is precise only near the end of a partition.
 */
export async function groupChecks(context: SuiteContext, { name, source, target, topic, copy }: Flow): Promise<void> {
  const original = await read(source, topic)
  const copied = await read(target, copy)
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition)
  const positions = (part: number) =>
    partitions.map(partition => {
      const records = original.filter(record => record.partition === partition)
      return records.length === 0 ? 0 : records[Math.ceil(records.length * part) - 1]!.offset + 1
    })
  /** The values from these offsets on. */
  const after = (records: readonly ReadRecord[], offsets: readonly number[]) =>
    records.filter(({ partition, offset }) => offset >= offsets[partition]!).map(({ value }) => value)

  const translated = async (group: string, offsets: readonly number[]) => {
    await commitOffsets(source, group, topic, offsets)
    return eventually(async () => {
      const found = await committedOffsets(target, group, copy, PARTITIONS)
      // A partition without records has no offset.
      for (const partition of partitions)
        assert.ok(offsets[partition] === 0 || found[partition]! > 0, `${group}: ${found}`)
      return found
    }, GO_ON_MS)
  }
  await check(context, `${name}: a group that has read everything reads nothing again`, async () => {
    assert.deepEqual(after(copied, await translated(`up-to-date-${topic}`, positions(1))), [])
  })
  await check(context, `${name}: a group that is behind misses nothing`, async () => {
    const offsets = positions(READ_PART)
    const unread = after(original, offsets)
    const again = after(copied, await translated(`behind-${topic}`, offsets))
    const read = new Set(again)
    assert.deepEqual(
      unread.filter(value => !read.has(value)),
      [],
    )
    assert.ok(again.length < copied.length, `the group starts from the beginning`)
    return `${unread.length} unread records, ${again.length - unread.length} are read again`
  })
}
