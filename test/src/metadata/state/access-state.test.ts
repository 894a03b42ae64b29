import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { SHA_256, userRecord } from '../../security/sasl/support.js'

function stateWith(passwords: Readonly<Record<string, string>>): MetadataState {
  const state = new MetadataState()
  for (const [user, password] of Object.entries(passwords)) state.replay(userRecord(user, password))
  return state
}

test('a snapshot keeps the origin of a SCRAM credential only if it has the same keys', () => {
  const state = stateWith({ kept: 'a', replaced: 'a', deleted: 'a' })
  const readOrigins = () => ['kept', 'replaced', 'deleted'].map(user => state.scram.origin(SHA_256.type, user))
  const before = readOrigins()
  state.replaceWith(stateWith({ kept: 'a', replaced: 'b' }))
  state.replay(userRecord('kept', 'changed later'))
  assert.deepEqual(
    readOrigins().map((origin, at) => origin === before[at]),
    [true, false, false],
  )
})
