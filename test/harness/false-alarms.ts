/** Detects false alarms: in a suite that damages no files, no node may start a repair. */
import assert from 'node:assert/strict'
import { check, type SuiteContext } from './checks.js'
import { watchOutputs } from './program.js'

const ALARM = /^.*(found damage in|repaired a replica|the replicas differ|no replica has these records).*$/gm
const SHOWN_MAX = 5

/** Returns the lines in the output of nodes that report damage or a repair. */
export function findAlarms(output: string): string[] {
  return output.match(ALARM) ?? []
}

/** Throws if the output of the nodes reports damage or a repair. */
export function expectNoAlarm(output: string): void {
  assert.deepEqual(findAlarms(output).slice(0, SHOWN_MAX), [], 'a node has found damage')
}

/** Adds a final check to a part: no program that ends after this call may have logged damage or a repair. */
export function forbidRepairs(context: SuiteContext): void {
  const alarms: string[] = []
  let count = 0
  const stop = watchOutputs(output => {
    count++
    alarms.push(...findAlarms(output))
  })
  context.defer(() => {
    stop()
    return check(context, 'no node starts a repair', () => {
      assert.ok(count > 0, 'no program has run')
      expectNoAlarm(alarms.join('\n'))
      return `in the output of ${count} processes`
    })
  })
}
