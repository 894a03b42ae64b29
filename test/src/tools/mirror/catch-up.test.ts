import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { catchUp } from '#src/tools/mirror/catch-up.js'
import type { MirrorState } from '#src/tools/mirror/target/state.js'
import { StateReader } from '#src/tools/mirror/target/state-log.js'
import { problemsWith } from '../problems.js'
import { fails, failure, Models, outage } from './models.js'

const RUNNING = { number: 1, timeMs: 0, isRunning: true, isSourceReachable: true, isCatchingUp: false, waitsFor: [] }
const STOPPED = { heartbeat: { ...RUNNING, isRunning: false } }

/**
 * Waits for a fake mirror to catch up, and returns the elapsed time and the result.
 * `script` supplies the mirror's state for each poll.
 */
async function waitFor(script: (polls: number, state: MirrorState) => object, models = new Models(), changes = {}) {
  const { state, clock } = await models.open()
  const startedAt = clock.now()
  const read = async () => {
    const polls = (clock.now() - startedAt) / 100
    const heartbeat = { ...RUNNING, number: polls, timeMs: clock.wallTime() }
    state.values = { ...state.values, heartbeat, ...script(polls, state) }
    return state
  }
  const waiting = catchUp(models.promotion(changes), { state, catchUp: read } as StateReader, 6000)
  const ended = waiting.catch(({ message }) => message).then(result => `${clock.now() - startedAt} ms: ${result}`)
  return clock.run(ended, 100)
}

test('only a quiet checkpoint that has begun after the command ends the wait', async () => {
  assert.equal(await waitFor(polls => ({ checkpoint: { number: 7 + polls, isQuiet: true } })), '200 ms: true')
  assert.equal(await waitFor(polls => ({ checkpoint: { number: polls, isQuiet: polls > 4 } })), '500 ms: true')
  assert.equal(await waitFor(() => ({ origin: undefined })), '0 ms: false')
  const stopping = new AbortController()
  const interrupt = (polls: number) => ({ checkpoint: polls === 1 ? stopping.abort(new Error('stop')) : undefined })
  assert.equal(await waitFor(interrupt, new Models(), { signal: stopping.signal }), '100 ms: stop')
})

test('a timeout tells what is in the way', async () => {
  const behind = await waitFor(() => ({ problems: problemsWith('A.', 'B.', 'C.', 'D.') }))
  assert.match(behind, /^6100 ms: .*has not caught up \(lag: 0\)\. A\. B\. C\. Raise --wait.* add --no-wait\.$/)
  const waitsFor = [{ kind: 'partition-receiving', text: 'Busy.' }]
  const models = new Models()
  const script = (number: number) => ({ heartbeat: { ...RUNNING, number, timeMs: models.clock.wallTime(), waitsFor } })
  assert.match(await waitFor(script, models), /still gets records \(lag: 0\)\. Busy\. Stop the producers/)
})

test('the source is asked if the mirror is stopped, silent or cut off, and counts as gone only with evidence', async () => {
  const cutOff = (number: number) => ({ heartbeat: { ...RUNNING, number, isSourceReachable: false } })
  const silent = () => ({ heartbeat: { ...RUNNING, isSourceReachable: false } })
  const refusal = fails(failure(ErrorCode.SASL_AUTHENTICATION_FAILED))
  const closed = fails(new Failure('closed. If the listener uses TLS', Status.UNREACHABLE))
  let models = new Models()
  const other = () => ({ clusterId: 'other', brokers: [], topics: [] })
  for (const [script, answer, expected] of [
    [() => STOPPED, fails(outage()), /^0 ms: false note: The source does not answer: no answer\.$/],
    [silent, fails(outage()), /^5100 ms: false/],
    [() => STOPPED, other, /^0 ms: false note: Another cluster \(other\)/],
    [() => STOPPED, refusal, /^0 ms: .*may still be there: error 58\./],
    [() => STOPPED, closed, /^0 ms: .*may still be there: closed\. Start/],
    [cutOff, fails(new Error('bug')), /^100 ms: bug $/],
    [cutOff, refusal, /^100 ms: false/],
    [cutOff, () => new Promise(() => {}), /^5100 ms: false .*no response within 5 s/],
    [() => STOPPED, () => models.clock.pause(7000).then(other), /^7000 ms: false note: Another/],
  ] as const) {
    models = new Models()
    models.source.on.Metadata = answer
    assert.match(`${await waitFor(script, models)} ${models.said}`, expected)
    assert.equal(models.clock.timerCount, 0)
  }
})

test('the command copies the rest itself, with the whole time to wait, and stops that at its end', async () => {
  const models = new Models('a b')
  const { target, clock } = await models.open()
  assert.equal(await clock.run(catchUp(models.promotion(), new StateReader(target.client, 'm'), 6000)), true)
  const { values } = await new StateReader(target.client, 'm').catchUp()
  assert.deepEqual([target.read('t'), values.heartbeat!.isRunning], ['a b', false])
  assert.equal(models.said.filter(text => /This command copies the rest/.test(text)).length, 1)

  const stuck = new Models('')
  const script = (polls: number) => (polls < 10 ? {} : STOPPED)
  stuck.target.on.WriteCopies = (send, { copies }) => (copies.writer ? send() : stuck.clock.pause(6500).then(send))
  assert.match(await waitFor(script, stuck), /^7\d00 ms: nothing was promoted.* No mirror runs now\.$/)
})

test('the command gives up if its own mirror fails, loses the source, or lacks the registry', async () => {
  const failing = new Models()
  failing.target.on.WriteCopies = (send, { copies }) => (copies.writer ? send() : Promise.reject(new Error('no')))
  assert.match(await waitFor(() => STOPPED, failing), /^\d+ ms: no$/)

  const losing = new Models('')
  const cutOff = (polls: number) => {
    if (polls === 3) losing.source.on.all = fails(outage())
    return { heartbeat: { ...RUNNING, number: Math.min(polls, 1) + Number(polls > 4), isSourceReachable: false } }
  }
  assert.equal(await waitFor(cutOff, losing), '500 ms: false')

  for (const [registry, expected] of [
    [null, /add its --source-registry/],
    [{}, /^200 ms: true/],
  ] as const) {
    const models = new Models('')
    Object.assign(models.job.source, { registry })
    const script = (number: number, { values }: MirrorState) => {
      return { ...STOPPED, origin: { ...values.origin, readsRegistry: true }, checkpoint: { number, isQuiet: true } }
    }
    assert.match(await waitFor(script, models), expected)
  }
})
