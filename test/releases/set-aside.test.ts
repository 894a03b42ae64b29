/** Records that were set aside by the first release that did so. Never change them to make this pass. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { commandsFor } from '../src/cli/admin/run.js'

const FOLDER = 'test/releases/set-aside'

test('release that sets records aside: they are listed and exported', async () => {
  const { ok } = commandsFor(null)
  assert.match(await ok(`set-aside list ${FOLDER}`), /orders-0\.1700000000000 +loss +1-2 .*unclean election/)
  const line = (offset: number, value: string) =>
    `{"topic":"orders","partition":0,"offset":${offset},"timestamp":1700000000000,"key":null,"value":"${value}"}\n`
  assert.equal(await ok(`set-aside export ${FOLDER}`), line(1, 'b') + line(2, 'c'))
})
