import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type DamageKind, NO_DAMAGE, wholeDamage } from '#storage/segment/damage.js'
import { filled } from '../integrity/support.js'

const damageOf = (kind: DamageKind) => wholeDamage({ baseOffset: 0, size: 1 }, 4, kind, 'test')

test('a damaged segment becomes intact only after its derived files are rebuilt', async () => {
  const segment = (await filled()).log.state.segments[0]!
  segment.changeDamage('examine', damageOf('batches'))
  assert.throws(() => segment.changeDamage('examine', NO_DAMAGE), /from batches to intact/)
  assert.throws(() => segment.changeDamage('rebuild', NO_DAMAGE), /from batches to intact/)
  segment.changeDamage('salvage', damageOf('derived'))
  segment.changeDamage('rebuild', NO_DAMAGE)
  assert.deepEqual(segment.damage, [])
})

test('an examination cannot overrule the other replicas', async () => {
  const segment = (await filled()).log.state.segments[0]!
  segment.changeDamage('contradict', damageOf('outdated'))
  assert.throws(() => segment.changeDamage('examine', damageOf('derived')), /from outdated to derived/)
})
