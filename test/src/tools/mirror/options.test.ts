import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { changeOptions } from '#src/tools/mirror/target/options.js'
import type { AppliedOptions } from '#src/tools/mirror/target/state.js'

test('a change of options whose answer was lost is undone when the source takes it back', async () => {
  const original = { changed: '1', removed: '1', untouched: '1' }
  const target: Record<string, string | null> = { ...original, untouched: 'by the operator' }
  let applied: AppliedOptions = original
  const resource: Parameters<typeof changeOptions>[0] = {
    async change(changes) {
      for (const { name, value } of changes) target[name] = value
      throw new Failure('no answer', Status.UNREACHABLE)
    },
  }
  const remember = async (options: AppliedOptions) => {
    applied = options
  }
  for (const wanted of [{ changed: '2', added: '2', untouched: '1' }, original] as Record<string, string>[]) {
    await assert.rejects(changeOptions(resource, applied, wanted, remember), /no answer/)
  }
  assert.deepEqual(target, { changed: '1', removed: '1', added: null, untouched: 'by the operator' })
})
