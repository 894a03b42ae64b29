import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertNoComplaint, matchOutput } from './shown-output.js'
import { visibleText } from './terminal.js'

test('a progress line counts as output only if the command does not erase it', () => {
  assert.equal(visibleText('a\r\n\r\x1b[K0 of 1 done\r\x1b[KCreated\r\n'), 'a\nCreated\n')
  assert.equal(visibleText('\r\x1b[K0 of 1 doneCreated\r\n'), '0 of 1 doneCreated\n')
})

test('output may differ from the page in spacing, and where the page leaves something out', () => {
  assert.deepEqual(matchOutput('a\nb\n\n  ok  (3 ms); process 17\n', '…\nok (… ms); process <pid>\n…'), { pid: '17' })
  assert.deepEqual(matchOutput('', ''), {})
})

test('a missing, additional or different line fails', () => {
  for (const output of ['', 'a.', 'a.\nb\nc', 'c\na.\nb', 'ax\nb', 'b\na.']) {
    assert.throws(() => matchOutput(output, 'a.\nb…'), /the page shows/)
  }
})

test('errors and warnings of clients and of Node.js fail', () => {
  for (const output of ['{"level":"ERROR"}', '[12:00] WARN: slow', '(node:1) TimeoutNegativeWarning: -1']) {
    assert.throws(() => assertNoComplaint(output))
  }
})
