/** A promotion relies on the mirror's state, which must therefore be complete after a sudden failure. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Checkpointer } from '#src/tools/mirror/checkpoints.js'
import type { SettingsFollower } from '#src/tools/mirror/settings-follower.js'
import { Models, STATE_TOPIC } from '../models.js'

test('the state topic syncs each write, so that a power failure leaves no copy without its state', async () => {
  const models = new Models()

  await models.start()

  assert.equal(models.target.topics.get(STATE_TOPIC)!.options['flush.messages'], '1')
})

test('a checkpoint of a busy source stores the current problems, without waiting for a status report', async () => {
  const { session, topics, state, clock, pump } = await new Models().open()
  const schemas = { sync: async () => {}, catchUp: () => true }
  const checkpointer = new Checkpointer(session, topics, {} as SettingsFollower, schemas)
  await pump()
  const problem = { kind: 'source-hides-groups', text: 'This user may not see all groups.' } as const
  session.problems.set('hidden', [problem])

  await clock.run(checkpointer.step())

  assert.equal(state.values.checkpoint!.isQuiet, false)
  assert.deepEqual(state.problems, [problem])
})
