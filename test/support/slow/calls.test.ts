import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { SlowCalls } from './calls.js'

const skip = process.platform !== 'linux' && 'slow calls need Linux'

test('a process with slow calls has delayed syncs and the mock name service', { skip }, context => {
  const calls = new SlowCalls()
  context.after(calls.close)
  calls.delaySyncs(50)
  calls.failLookups('dead.test', 1)
  const script = `
    const begun = performance.now()
    fs.fsyncSync(1)
    const isSlow = performance.now() - begun >= 50
    const find = name => dns.promises.lookup(name).then(found => found.address, error => error.code)
    Promise.all([isSlow, find('dead.test'), find('alive.test')]).then(all => console.log(all.join()))`
  const output = execFileSync(process.execPath, ['-e', script], { env: calls.env, encoding: 'utf8' })
  assert.equal(output, 'true,EAI_AGAIN,127.0.0.1\n')
  assert.deepEqual([calls.delayed('fsync'), calls.delayed('dead.test'), calls.delayed('alive.test')], [1, 1, 0])
})

test('writes are delayed like syncs only if their descriptor has O_DSYNC', { skip }, context => {
  const calls = new SlowCalls()
  context.after(calls.close)
  calls.delaySyncs(1)
  const script = `
    const data = Buffer.alloc(1)
    for (const flag of [0, fs.constants.O_DSYNC]) {
      const file = fs.openSync(process.env.OTTLA_SLOW_CALLS + '/data', fs.constants.O_CREAT | fs.constants.O_RDWR | flag)
      for (const position of [null, 0]) {
        fs.writeSync(file, data, 0, 1, position)
        fs.writev(file, [data, data], position, () => {})
      }
    }`
  execFileSync(process.execPath, ['-e', script], { env: calls.env })
  assert.equal(calls.delayed('fsync'), 4)
})
