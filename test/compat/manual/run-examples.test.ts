import assert from 'node:assert/strict'
import { test } from 'node:test'
import { projectIn } from '../../install/package.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { examplesOf } from './examples.js'
import { exampleSteps } from './run-examples.js'

test('examples fail if they throw, end early, are not loaded or have an unknown language', async t => {
  const folder = scratchFolder(t)
  const blocks: readonly (readonly [string, RegExp])[] = [
    ['sh\nnode used.cjs', /^passed$/],
    ['sh\nfalse\ntrue', /status 1/],
    ['js\nthrow new Error("broken")', /broken/],
    ['js\nprocess.exit(0)', /nothing ran/],
    ['python\npass', /cannot run/],
    ['js\n// used.cjs', /^passed$/],
    ['js\n// unused.cjs', /nothing ran/],
  ]
  const page = blocks.map(([block]) => `\`\`\`${block}\n\`\`\`\n`).join('')
  const steps = exampleSteps('page.md', examplesOf(page), projectIn(folder, process.execPath))
  assert.equal(steps.length, blocks.length)
  for (const [index, step] of steps.entries())
    assert.match(await step.run().then(() => 'passed', String), blocks[index]![1])
})

test('blocks in lists are examples, output is not, and a block needs an end', () => {
  assert.deepEqual(examplesOf('## Start\r\n~~~text\r\n## Output\r\n~~~\r\n- Run:\r\n  ~~~sh\r\n  ls\r\n  ~~~\r\n'), [
    { line: 6, section: 'Start', language: 'sh', code: 'ls\n', fileName: null },
  ])
  assert.throws(() => examplesOf('\n~~~js\n'), /line 2 has no end/)
})
