import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { resolveReferences } from '#src/services/registry/operations/references.js'
import { schemaRecord } from '../../../../support/registry/registry-api.js'

function resolveRing(length: number): string[] {
  const state = new RegistryState()
  for (let id = 1; id <= length; id++) {
    const version = (id % length) + 1
    state.replay(schemaRecord(':.x:a', id, id, { references: [{ name: `n${version}`, subject: 'a', version }] }))
  }
  return resolveReferences(state, state.version(':.x:a', length)!).map(({ name }) => name)
}

test('references stay in their context, come before their users, and may form a cycle', () => {
  assert.deepEqual(resolveRing(3), ['n3', 'n2', 'n1'])
})

test('a chain of references is limited', () => {
  assert.equal(resolveRing(1000).length, 1000)
  assert.throws(() => resolveRing(1001), /more than 1000 references/)
})
