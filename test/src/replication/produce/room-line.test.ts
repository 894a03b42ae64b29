import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RoomLine } from '#src/replication/produce/room-line.js'
import type { Clock } from '#src/runtime/ports.js'
import type { DirectoryIo } from '#storage/directory-io.js'

const MIB = 1024 * 1024

test('waiting batches are woken in groups of 8 MiB, in order, while the queue has room', async () => {
  const tasks: (() => void)[] = []
  const line = new RoomLine({ soon: (task: () => void) => void tasks.push(task) } as Clock)
  let room = Promise.withResolvers<void>()
  const io = { isFull: true, whenRoom: () => room.promise }
  const woken: string[] = []
  const join = (name: string, hasWaited = false) =>
    line.join(io as DirectoryIo, 4 * MIB, hasWaited)?.then(() => woken.push(name))
  const round = async (): Promise<string> => {
    for (const task of tasks.splice(0)) task()
    await new Promise(resolve => setImmediate(resolve))
    return woken.splice(0).join('')
  }
  const makeRoom = (): void => {
    io.isFull = false
    room.resolve()
  }

  for (const name of 'abcde') join(name)
  assert.equal(await round(), '')
  makeRoom()
  assert.equal(await round(), 'ab')
  assert.equal(join('x'), undefined)

  room = Promise.withResolvers<void>()
  io.isFull = true
  join('f')
  join('b', true)
  assert.equal(await round(), '')
  makeRoom()
  assert.deepEqual([await round(), await round(), await round()], ['cdb', 'ef', ''])

  io.isFull = true
  join('g')
  assert.equal(await round(), 'g')
})
