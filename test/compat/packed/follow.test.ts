import assert from 'node:assert/strict'
import { test } from 'node:test'
import { examplesOf } from '../../support/markdown.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { followPage } from './follow.js'
import { projectIn } from './project.js'

test('examples fail if they throw, end early, are not loaded or have an unknown language', async t => {
  const follow = (...blocks: string[]) =>
    followPage(blocks.map(block => `~~~${block}\n~~~\n`).join(''), projectIn(`${scratchFolder(t)}/project`))
  await follow('js\n// used.cjs', 'sh\nnode used.cjs')
  await assert.rejects(follow('sh\nfalse\ntrue'), /status 1/)
  await assert.rejects(follow('js\nthrow new Error("broken")'), /broken/)
  await assert.rejects(follow('js\nprocess.exit(0)'), /nothing ran/)
  await assert.rejects(follow('python\npass'), /cannot follow/)
  await assert.rejects(follow('sh\ntrue', 'js\n// unused.cjs'), /line 4: nothing ran/)
})

test('blocks in lists are examples, output is not, and a block needs an end', () => {
  assert.deepEqual(examplesOf('## Start\r\n~~~text\r\n## Output\r\n~~~\r\n- Run:\r\n  ~~~sh\r\n  ls\r\n  ~~~\r\n'), [
    { line: 6, section: 'Start', marker: null, language: 'sh', code: 'ls\n', fileName: null },
  ])
  assert.throws(() => examplesOf('\n~~~js\n'), /line 2 has no end/)
})
