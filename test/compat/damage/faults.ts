/** Damages files. Bytes change in place, so a node that has the file open sees the change. */
import assert from 'node:assert/strict'
import { closeSync, openSync, readFileSync, readSync, rmSync, writeSync } from 'node:fs'
import { basename } from 'node:path'
import { filesOf } from './disk.js'

export function overwrite(file: string, position: number, bytes: Uint8Array): void {
  const descriptor = openSync(file, 'r+')
  writeSync(descriptor, bytes, 0, bytes.length, position)
  closeSync(descriptor)
}

function readByte(file: string, position: number): number {
  const byte = Buffer.alloc(1)
  const descriptor = openSync(file, 'r')
  const count = readSync(descriptor, byte, 0, 1, position)
  closeSync(descriptor)
  assert.equal(count, 1, `${file} has no byte ${position}`)
  return byte[0]!
}

export function flipBit(file: string, position: number, mask: number): void {
  overwrite(file, position, Buffer.of(readByte(file, position) ^ mask))
}

/** Flips a bit in the byte that lies `distance` bytes after the start of the last occurrence of `content`. */
export function flipBitNear(file: string, content: string | Buffer, distance: number, mask: number): void {
  const position = readFileSync(file).lastIndexOf(content)
  assert(position >= 0, `${file} does not contain ${content}`)
  flipBit(file, position + distance, mask)
}

/** Deletes all files of the first `count` segments. Returns the base offset of the first segment that is left. */
export function deleteOldestSegments(folder: string, count: number): number {
  const offsetOf = (file: string) => Number.parseInt(basename(file), 10)
  const startOffset = offsetOf(filesOf(folder, '.log')[count]!)
  for (const file of filesOf(folder, '')) if (offsetOf(file) < startOffset) rmSync(file)
  return startOffset
}
