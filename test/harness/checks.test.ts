import assert from 'node:assert/strict'
import { test } from 'node:test'
import { check, part, type SuiteContext, step } from './checks.js'
import { choices, number, parseFlags, text, texts, toggle, UsageError } from './flags.js'

async function transcript(match: string, body: (context: SuiteContext, seen: string[]) => Promise<void>) {
  const seen: string[] = []
  const report: SuiteContext['report'] = ({ check, error }) => seen.push(`${error ? 'FAIL' : 'ok'} ${check}`)
  await part({ bootstrap: '', prefix: '', match, report, defer: () => {} }, 'p', context => body(context, seen))
  return seen
}

test('a failed check lets the next one run, a failed step does not, and clean-ups run in reverse', async () => {
  const seen = await transcript('', async (context, seen) => {
    context.defer(() => seen.push('first clean-up'))
    context.defer(() => assert.fail())
    await check(context, 'a', () => assert.fail())
    await step(context, 'b', () => assert.fail())
    await check(context, 'c', () => {})
  })
  assert.deepEqual(seen, ['FAIL p: a', 'FAIL p: b', 'FAIL p: the checks clean up', 'first clean-up'])
})

test('a match leaves out checks but no steps, and an error outside of a check is a failure', async () => {
  const seen = await transcript('wanted', async context => {
    await step(context, 'start', () => {})
    await check(context, 'other', () => {})
    await check(context, 'the wanted one', () => {})
    throw new Error('no node')
  })
  assert.deepEqual(seen, ['ok p: start', 'ok p: the wanted one', 'FAIL p: the checks run to the end'])
})

test('flags have their defaults, and wrong ones are refused by name', () => {
  const declared = {
    long: toggle(''),
    runs: number('', 3),
    name: text('X', ''),
    set: texts('X', ''),
    only: choices(['a', 'b'], ''),
  }
  assert.deepEqual(parseFlags(declared, []).flags, { long: false, runs: 3, name: undefined, set: [], only: undefined })
  const { flags } = parseFlags(declared, ['--long', '--runs=0.5', '--set', 'x', '--set', 'y', '--only', 'b,a'])
  assert.deepEqual(flags, { long: true, runs: 0.5, name: undefined, set: ['x', 'y'], only: ['b', 'a'] })
  for (const args of [['--runs', 'many'], ['--only', 'a,c'], ['--lang'], ['operand']]) {
    const isNamed = (error: unknown) => error instanceof UsageError && error.message.includes(args[0]!)
    assert.throws(() => parseFlags(declared, args), isNamed)
  }
})
