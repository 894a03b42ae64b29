import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { contextOf } from '#src/serde/registry/state/subject-name.js'
import { randomFor } from '../../../../support/random.js'
import { schemaRecord } from '../../../../support/registry/registry-api.js'

interface Row {
  subject: string
  version: number
  id: number
  deleted: boolean
}

const texts = (rows: Iterable<Row>) => [...rows].map(row => `${row.subject} ${row.version} ${row.id} ${row.deleted}`)

test('after random records, the indexes agree with a plain list', context => {
  const random = randomFor(context)
  const state = new RegistryState()
  const idMax = new Map<string, number>()
  let rows: Row[] = []
  for (let step = 0; step < 3000; step++) {
    const subject = random.pick(['a', 'b', '__proto__', ':.x:a', ':.x:c'])
    const [version, id, scope] = [1 + random.below(4), 1 + random.below(6), contextOf(subject)]
    const action = random.pick(['put', 'put', 'remove', 'delete', 'clear'])
    if (action === 'put' || action === 'remove')
      rows = rows.filter(row => row.subject !== subject || row.version !== version)
    if (action === 'put') {
      state.replay(schemaRecord(subject, version, id))
      rows.push({ subject, version, id, deleted: false })
      idMax.set(scope, Math.max(id, idMax.get(scope) ?? 0))
    } else if (action === 'remove') {
      state.replay({ type: 'SCHEMA', subject, version, value: null })
    } else if (action === 'delete') {
      state.replay({ type: 'DELETE_SUBJECT', subject, version })
      for (const row of rows) row.deleted ||= row.subject === subject && row.version <= version
    } else {
      state.replay({ type: 'CLEAR_SUBJECT', subject })
      rows = rows.filter(row => row.subject !== subject || !row.deleted)
    }
    const own = rows.filter(row => row.subject === subject)
    const withId = rows.filter(row => row.id === id && contextOf(row.subject) === scope)
    assert.deepEqual(texts(state.versionsOf(subject)), texts(own).sort())
    assert.deepEqual(texts(state.versionsWithId(id, scope)).sort(), texts(withId).sort())
    assert.equal(
      state.hasId(subject, id),
      own.some(row => row.id === id),
    )
    assert.equal(state.idOfContent(schemaRecord(subject, 1, id).value!, scope), withId[0]?.id)
    assert.equal(state.idMax(scope), idMax.get(scope) ?? 0)
    if (step % 7 === 0) assert.deepEqual(state.subjectNames(), [...new Set(rows.map(row => row.subject))].sort())
  }
})

test('a used id raises the highest id of its context, and never lowers it', () => {
  const state = new RegistryState()
  for (const id of [9, 4]) state.replay({ type: 'USED_ID', subject: ':.x:a', id })
  assert.deepEqual([state.idMax('.'), state.idMax('.x')], [0, 9])
})
