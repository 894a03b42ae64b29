/** A first backup is interrupted several times. The proxy counts all bytes that it sends, also of unfinished uploads. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { readRecords } from '#protocol/records/reader.js'
import { describeEnd } from '../../harness/process.js'
import type { Drill } from './drill.js'
import { PartitionClient } from './partition-client.js'

type Interruption = 'SIGKILL' | 'SIGTERM' | 'SIGINT' | 'outage'

const MIB = 1024 * 1024
/** What one interruption may cost. With five of them, a backup of 2 GiB uploads at most 1.2 times its size. */
const REPEATED_BYTES_MAX = (0.2 * 2048 * MIB) / 5
const TABLE = 'accounts'
/** The topics differ in retention, so the backup fills several objects at a time. */
const TOPICS = [
  { name: TABLE, partitions: 16, option: 'cleanup.policy=compact' },
  { name: 'clicks', partitions: 64, option: 'retention.ms=6h' },
  { name: 'invoices', partitions: 1, option: 'retention.ms=-1' },
  { name: 'orders', partitions: 47, option: 'retention.ms=30d' },
]
const RECORDS_PER_BATCH = 16
/** Each MiB consists of one batch for each topic. */
const VALUE_BYTES = MIB / TOPICS.length / RECORDS_PER_BATCH
const KEYS = 1009

const SHORT: readonly Interruption[][] = [['SIGKILL']]
const LONG: readonly Interruption[][] = [Array(5).fill('SIGKILL'), ['SIGTERM', 'SIGINT', 'outage']]

export async function interruptedBackups(drill: Drill, mib: number, isLong: boolean): Promise<void> {
  await drill.cluster.startAll()
  for (const { name, partitions, option } of TOPICS) {
    await drill.createTopics(`${name} --partitions ${partitions} --config ${option}`)
  }
  using client = new PartitionClient(drill.cluster.allAddresses)
  let writtenMib = 0
  while (writtenMib < mib) await writeMib(client, writtenMib++)
  for (const [at, interruptions] of (isLong ? LONG : SHORT).entries()) {
    const [url, counted] = [drill.url(`${at}`), drill.url(`${at}`, drill.proxy.port)]
    await drill.check(`a first backup of ${mib} MiB continues after ${interruptions.join(', ')}`, async () => {
      let uploaded = 0
      for (const interruption of interruptions) {
        uploaded += await interrupt(drill, counted, interruption, (mib * MIB) / (interruptions.length + 1))
        await writeMib(client, writtenMib++)
      }
      drill.proxy.onUpload = bytes => (uploaded += bytes)
      await drill.ottla(`backup ${counted} --keep 30d`)
      const size = writtenMib * MIB
      drill.note(`uploaded ${Math.round(uploaded / MIB)} MiB, ${(uploaded / size).toFixed(3)} times the size`)
      assert.ok(uploaded >= size, 'the proxy has missed uploads')
      assert.ok(uploaded <= size + interruptions.length * REPEATED_BYTES_MAX, 'too much was uploaded again')
    })
    await drill.check('it is intact after a prune, and restores the records and the table of the source', async () => {
      await drill.ottla(`backup prune ${url} --keep 1s --yes`)
      await drill.ottla(`backup verify ${url}`)
      assert.deepEqual(await drill.withRestored(url, readDigests), await readDigests(drill.cluster.allAddresses))
    })
  }
}

async function writeMib(client: PartitionClient, number: number): Promise<void> {
  const records = Array.from({ length: RECORDS_PER_BATCH }, (_, at) => ({
    key: Buffer.from(String((number * RECORDS_PER_BATCH + at) % KEYS)),
    value: randomBytes(VALUE_BYTES),
  }))
  await Promise.all(TOPICS.map(({ name, partitions }) => client.produce(name, number % partitions, records)))
}

/** Runs a backup, and interrupts it when it has sent `afterBytes`. Resolves with the bytes that it has sent in all. */
async function interrupt(drill: Drill, url: string, how: Interruption, afterBytes: number): Promise<number> {
  let uploaded = 0
  const onStart = (backup: ChildProcess) => {
    drill.proxy.onUpload = bytes => {
      uploaded += bytes
      if (uploaded < afterBytes || uploaded - bytes >= afterBytes) return
      if (how === 'outage') drill.proxy.cutOff()
      else backup.kill(how)
    }
  }
  const finished = await drill.attempt(`backup ${url} --keep 30d`, { onStart })
  drill.proxy.restore()
  assert.ok(uploaded >= afterBytes && finished.code !== 0 && !finished.timedOut, `${how}: ${describeEnd(finished)}`)
  // The proxy may still be reading what the process had sent. That is counted while this command runs.
  assert.doesNotMatch((await drill.attempt(`backup list ${url} --json`)).stdout, /"id"/)
  return uploaded
}

/** A hash of all batches for each partition. The cleaner may change those of the table, so it has one for each key. */
async function readDigests(bootstrap: string): Promise<Map<string, string>> {
  using client = new PartitionClient(bootstrap)
  const digests = new Map<string, string>()
  for (const { name, partitions } of TOPICS) {
    for (let partition = 0; partition < partitions; partition++) {
      const hash = createHash('sha1').update(String(await client.offset(name, partition, 'end')))
      for await (const batch of client.batches(name, partition)) {
        if (name !== TABLE) hash.update(batch)
        for (const { key, value, offset } of name === TABLE ? readRecords(batch, 0) : []) {
          const digest = createHash('sha1').update(value!).digest('hex')
          digests.set(`${name}-${partition} ${Buffer.from(key!)}`, `${offset} ${digest}`)
        }
      }
      digests.set(`${name}-${partition}`, hash.digest('hex'))
    }
  }
  return digests
}
