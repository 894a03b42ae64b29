/** Tells an operator what the flip of one bit would change in a damaged batch. */

import type { Guess } from '#protocol/ottla/scrub-tag.js'
import * as batches from '#protocol/records/batch.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { readRecords } from '#protocol/records/reader.js'
import { baseOffsetAt } from '#storage/segment/any-batch.js'

/** A long record is cut to this many characters on each side of its first change. */
const CONTEXT_LENGTH = 100
const INFLATED_BYTES_MAX = 1024 * 1024

export function describeGuess(before: Buffer, after: Buffer): Guess {
  const byte = before.findIndex((value, at) => value !== after[at])
  const bit = Math.log2(before[byte]! ^ after[byte]!)
  // The checksum of the bytes ties the operator's choice to the records that were shown.
  const checksum = crc32c(after, 0, after.length).toString(16)
  const id = `bit ${bit} of byte ${byte} of the batch at offset ${baseOffsetAt(after, 0)} (${checksum})`

  // A bit in the producer's fields changes no record, but may decide whether consumers get the records as committed.
  const [oldProducer, producer] =
    batches.magic(after, 0) === batches.CURRENT_MAGIC ? [before, after].map(describeProducer) : []
  if (oldProducer !== producer) return { id, changes: [`Before: ${oldProducer}`, `After:  ${producer}`] }

  const [old, mended] = [listRecords(before), listRecords(after)]
  const changed = mended.flatMap((text, index) => (text === old[index] ? [] : index))
  const unchanged = mended.includes('unreadable') ? 'The records cannot be shown.' : 'No key, value or offset changes.'
  if (changed.length === 0) return { id, changes: [unchanged] }
  const [oldText, newText] = [old[changed[0]!] ?? 'unreadable', mended[changed[0]!]!]
  const from = Math.max(0, newText.split('').findIndex((character, at) => character !== oldText[at]) - CONTEXT_LENGTH)
  const to = from + 2 * CONTEXT_LENGTH
  const cut = (text: string) => `${from > 0 ? '...' : ''}${text.slice(from, to)}${text.length > to ? '...' : ''}`
  const more = changed.length > 1 ? [`${changed.length} records change in all.`] : []
  return { id, changes: [`Before: ${cut(oldText)}`, `After:  ${cut(newText)}`, ...more] }
}

function describeProducer(batch: Buffer): string {
  return [
    `producer ${batches.exactProducerId(batch, 0)}`,
    `epoch ${batches.producerEpoch(batch, 0)}`,
    `sequence ${batches.baseSequence(batch, 0)}`,
    ...(batches.isTransactional(batch, 0) ? ['in a transaction'] : []),
    ...(batches.isControl(batch, 0) ? ['control batch'] : []),
  ].join(', ')
}

/** Returns each record as a line of ASCII text. */
function listRecords(batch: Buffer): string[] {
  const lines: string[] = []
  try {
    for (const { offset, timestamp, key, value, headers } of readRecords(batch, 0, INFLATED_BYTES_MAX)) {
      const rest = headers.map(header => `, header ${textOf(Buffer.from(header.key))}=${textOf(header.value)}`)
      lines.push(`offset ${offset}, timestamp ${timestamp}, key ${textOf(key)}, value ${textOf(value)}${rest.join('')}`)
    }
  } catch {
    // Damaged bytes can make a decompressor fail in any way.
    lines.push('unreadable')
  }
  return lines
}

function textOf(bytes: Uint8Array | null): string {
  const escaped = (character: string) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
  return bytes === null
    ? 'null'
    : `"${Buffer.from(bytes)
        .toString('latin1')
        .replace(/[^ -~]|["\\]/g, escaped)}"`
}
