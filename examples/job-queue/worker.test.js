import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { test } from 'node:test'
import { startBroker } from 'ottla'
import { runWorker } from './worker.js'

/** Runs the jobs on two workers that share one partition. Resolves when each job is accepted or rejected. */
async function runJobs(jobs, handle) {
  // By default, a new share group skips the jobs that were added before its first fetch.
  const groups = { workers: { config: { 'share.auto.offset.reset': 'earliest' } } }
  const kafka = await startBroker({ topics: { jobs: 1 }, groups })

  const stop = new AbortController()
  const workers = []
  const startWorker = clientId =>
    new Promise((onReady, onError) => {
      const worker = runWorker({ brokers: kafka.brokers, clientId, signal: stop.signal, handle, onReady })
      worker.catch(onError)
      workers.push(worker)
    })
  try {
    // Start the workers first. This client releases the jobs of its first fetch, which uses up one of their attempts.
    await Promise.all([startWorker('anna'), startWorker('ben')])
    await kafka.produce('jobs', jobs)
    await kafka.consumed('workers', { timeout: '20s' })
  } finally {
    stop.abort()
    await Promise.all(workers)
    await kafka.close()
  }
}

test('a slow job does not block the next one', async () => {
  const events = new EventEmitter()
  const quickIsDone = once(events, 'quick')
  const done = []

  await runJobs(['slow', 'quick'], async job => {
    if (job === 'slow') await quickIsDone
    done.push(job)
    events.emit(job)
  })

  assert.deepEqual(done, ['quick', 'slow'])
})

test('a job that fails is tried up to three times', async () => {
  const attempts = { good: 0, flaky: 0, broken: 0 }

  await runJobs(['good', 'flaky', 'broken'], job => {
    attempts[job]++
    if (job === 'broken' || (job === 'flaky' && attempts.flaky === 1)) throw new Error('the job failed')
  })

  assert.deepEqual(attempts, { good: 1, flaky: 2, broken: 3 })
})
