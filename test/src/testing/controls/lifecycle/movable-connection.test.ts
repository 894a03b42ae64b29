import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Connection, ConnectionHandler } from '#src/runtime/ports.js'
import { MovableConnection } from '#src/testing/controls/lifecycle/movable-connection.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

test('a connection stays open only if each request has its whole response, however the bytes are cut', () => {
  const random = new SeededRandom(testSeed())
  const frame = (size: number) => Buffer.concat([Buffer.from([0, 0, size >> 8, size & 255]), random.bytes(size)])
  const frames = (count: number) => Buffer.concat(Array.from({ length: count }, () => frame(random.below(600))))
  const inPieces = (bytes: Buffer, take: (piece: Buffer) => void): void => {
    for (let at = 0; at < bytes.length;) take(bytes.subarray(at, (at += 1 + random.below(9))))
  }
  for (let round = 0; round < 300; round++) {
    const handlers: ConnectionHandler[] = []
    let isOpen = true
    const inner: Partial<Connection> = {
      bytesWaiting: 0,
      start: handler => void handlers.push(handler),
      write: () => true,
      resume: () => {},
      destroy: () => void (isOpen = false),
    }
    const connection = new MovableConnection(inner as Connection, () => true)
    connection.start({ onData: () => true, onDrain: () => {}, onClose: () => {} })
    const [unanswered, unsent] = [random.below(2), random.below(2)]
    const responses = frames(2)
    inPieces(frames(2 + unanswered), piece => handlers[0]!.onData(piece, 0, piece.length))
    inPieces(responses.subarray(0, responses.length - unsent), piece => connection.write([piece]))
    connection.destroy()
    assert.equal(isOpen, unanswered + unsent === 0, `SEED=${random.seed}`)
  }
})
