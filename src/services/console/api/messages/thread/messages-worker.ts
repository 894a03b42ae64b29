/* The script of the thread that decompresses, decodes, filters and encodes messages. */
import { getPriority, setPriority } from 'node:os'
import { parentPort } from 'node:worker_threads'
import { Deadline, Retry } from '../../../../../base/retry.js'
import { REQUEST_RETRIES, type Transport } from '../../../../../kafka-client/transport.js'
import { prepareCodecs } from '../../../../../runtime/node/codecs.js'
import { MessageTasks } from '../tasks.js'
import type { LoopCalls, ThreadCalls } from './calls.js'
import { CallChannel } from './channel.js'

const NICENESS = 5
const NICENESS_MAX = 19

// Lower this thread's priority, so that an export cannot starve the broker on a machine with few cores. Only Linux has
// per-thread priorities. Deno is skipped because it would prompt for a permission.
if (process.platform === 'linux' && process.versions.deno === undefined) {
  try {
    setPriority(Math.min(getPriority() + NICENESS, NICENESS_MAX))
  } catch {
    // A sandbox may forbid changing the priority, which is only an optimization.
  }
}

prepareCodecs()
const tasks = new MessageTasks()
const running = new Map<number, AbortController>()

const calls: ThreadCalls = {
  ping: () => {},
  abort: task => running.get(task)?.abort(),
  run(task, name, input, { timeoutMs, hasRegistry }) {
    const end = new AbortController()
    running.set(task, end)
    return tasks
      .run(name, input as never, {
        client: transportOf(task, timeoutMs),
        registry: hasRegistry ? { request: (...args) => loop.call('registry', task, args[0], args[1], args[2]) } : null,
        signal: end.signal,
        emit: piece => loop.call('emit', task, piece),
      })
      .finally(() => running.delete(task))
  },
}
const loop = new CallChannel<LoopCalls>(parentPort!, calls)

function transportOf(task: number, timeoutMs: number): Transport {
  return {
    timeoutMs,
    retry: signal => new Retry(new Deadline(timeoutMs), { ...REQUEST_RETRIES, signal }),
    topics: names => loop.call('topics', task, names),
    toAny: (api, request) => loop.call('toAny', task, api.key, request) as Promise<never>,
    toLeader: (partitions, api, request) => loop.call('toLeader', task, partitions, api.key, request) as Promise<never>,
  }
}
