import type { Peer } from '#src/peers/peer.js'
import { fetchUnlessAtEnd, recordsFrom } from '../support/clients/partition-requests.js'
import type { NumberedWriter } from './writer.js'

const FETCH_BYTES_MAX = 4 << 20

/** Reads a whole partition. Returns the values by offset. */
async function readPartition(peer: Peer, topic: string, partition: number): Promise<Map<number, string>> {
  const values = new Map<number, string>()
  for (let next = 0; ;) {
    const data = await fetchUnlessAtEnd(peer, [topic, partition], next, FETCH_BYTES_MAX)
    if (data.errorCode !== 0) throw new Error(`Fetch at offset ${next} returned ${data.errorCode}`)
    const before = next
    for (const { offset, text } of recordsFrom(data.records)) {
      if (offset < next) continue
      values.set(offset, text)
      next = offset + 1
    }
    if (next === before) return values
  }
}

/** Returns messages about a partition in which acknowledged records are missing, moved, duplicated or out of order. */
export async function checkPartition(
  peer: Peer,
  topic: string,
  partition: number,
  writers: readonly NumberedWriter[],
): Promise<string[]> {
  const values = await readPartition(peer, topic, partition)
  return checkHistory(
    values,
    writers.filter(writer => writer.partition === partition),
  )
}

/** Compares the content of a partition with what the writers know to be acknowledged. */
function checkHistory(
  values: ReadonlyMap<number, string>,
  writers: readonly Pick<NumberedWriter, 'name' | 'acknowledged'>[],
): string[] {
  const failures: string[] = []
  const offsetOf = new Map<string, number>()
  const lastNumber = new Map<string, number>()
  let expected = 0
  for (const [offset, value] of values) {
    if (offset !== expected) failures.push(`offset ${expected} is missing before ${offset}`)
    expected = offset + 1
    const first = offsetOf.get(value)
    if (first !== undefined) failures.push(`${value} is there twice, at ${first} and ${offset}`)
    offsetOf.set(value, offset)
    const dash = value.lastIndexOf('-')
    const [writer, number] = [value.slice(0, dash), Number(value.slice(dash + 1))]
    const previous = lastNumber.get(writer) ?? -1
    if (number <= previous) failures.push(`${value} at ${offset} comes after number ${previous}`)
    lastNumber.set(writer, number)
  }
  for (const { acknowledged } of writers) {
    for (const { value, offset } of acknowledged) {
      const found = values.get(offset)
      if (found !== value) failures.push(`${value} was acknowledged at ${offset}, where ${found ?? 'nothing'} is`)
    }
  }
  return failures
}
