import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'
import { ActiveFault, FAULTS_MAX, FaultList } from '#src/testing/controls/faults/fault-list.js'
import { parseFaultRule } from '#src/testing/controls/faults/fault-rule.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

const ruleOf = (options: unknown) => parseFaultRule(options, new Set([1, 2]))

test('invalid options are refused with a remedy', () => {
  const cases: [unknown, RegExp][] = [
    [undefined, /must be an object, not undefined/],
    [{}, /has no effect/],
    [{ api: 'produse', delay: 1 }, /unknown API 'produse': did you mean 'Produce'/],
    [{ api: 'Vote', delay: 1 }, /serves to clients/],
    [{ api: '\u001b[2J', delay: 1 }, /'\\u001b\[2J'/],
    [{ api: [], delay: 1 }, /empty list/],
    [{ error: 'NOT_LEADER' }, /did you mean 'NOT_LEADER_OR_FOLLOWER'/],
    [{ error: 0 }, /unknown error 0/],
    [{ client: 'x', delay: 1 }, /did you mean 'clientId'/],
    [{ error: 6, disconnect: true }, /error and disconnect exclude each other/],
    [{ noResponse: 'yes' }, /true or false/],
    [{ api: 'Fetch', group: 'g', delay: 1 }, /Fetch requests name no group/],
    [{ topic: /a/, delay: 1 }, /topic must be a string/],
    [{ nodeId: 3, delay: 1 }, /use 1, 2/],
    [{ delay: -1 }, /negative/],
    [{ times: 0, delay: 1 }, /times must be an integer from 1/],
    [{ probability: 50, delay: 1 }, /from 0 to 1/],
  ]
  for (const [options, message] of cases) assert.throws(() => ruleOf(options), message)
})

test('options may come from another realm', () => {
  const { apis, code } = ruleOf(runInNewContext(`({ api: ['Produce', 'Fetch'], error: 'NOT_LEADER_FOR_PARTITION' })`))
  assert.deepEqual([...apis!, code], ['Produce', 'Fetch', 6])
})

test('random options give a rule or an error about the fault', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const names = 'api topic partition group nodeId error delay disconnect times probability seed toString'.split(' ')
  const values = [null, true, 1, 0.5, -1, Number.NaN, 1n, '', 'Fetch', '1s', [], [null], Object.create(null), Symbol()]
  for (let round = 0; round < 2000; round++) {
    try {
      ruleOf({ delay: 1, [random.pick(names)]: random.pick(values), [random.pick(names)]: random.pick(values) })
    } catch (error) {
      assert.match(String(error), /^(Type|Range)Error: fault: /, `seed ${seed}`)
    }
  }
})

test('the seed decides which requests a probability hits', () => {
  const hits = (probability: number, seed: number) => {
    const fault = new ActiveFault(ruleOf({ delay: 1, probability, seed }))
    return Array.from({ length: 10_000 }, (_, index) => index).filter(() => fault.tryHit())
  }
  assert.deepEqual(hits(0.3, 7), hits(0.3, 7))
  assert.notDeepEqual(hits(0.3, 7), hits(0.3, 8))
  assert.deepEqual(
    [0, 0.3, 1].map(probability => Math.round(hits(probability, 7).length / 500)),
    [0, 6, 20],
  )
})

test('the number of active faults is limited', () => {
  const [list, rule] = [new FaultList(), ruleOf({ delay: 1 })]
  const [first] = Array.from({ length: FAULTS_MAX }, () => list.add(rule))
  assert.throws(() => list.add(rule), /1000 faults are active/)
  first!.remove()
  assert.equal(list.add(rule).hits, 0)
})
