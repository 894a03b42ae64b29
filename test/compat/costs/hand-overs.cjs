/**
 * Preloaded into a traced broker. It marks each hand-over from the event loop to a thread with the system call
 * getpriority, which the broker does not use. The trace alone cannot show hand-overs, because a thread that is still
 * awake takes its next job without a system call.
 */
const { createHook } = require('node:async_hooks')
const { getPriority: markHandOver } = require('node:os')
const { isMainThread, MessagePort } = require('node:worker_threads')

/** These asynchronous resources need no thread. Every other type counts, including the jobs of native packages. */
const typesOnLoop = new Set(['PROMISE', 'Microtask', 'TickObject', 'Immediate', 'Timeout', 'TCPWRAP', 'WRITEWRAP'])

function markCalls(owner, name) {
  const original = owner[name]
  owner[name] = function (...values) {
    markHandOver()
    return original.apply(this, values)
  }
}

if (isMainThread) {
  createHook({
    init(_id, type) {
      if (!typesOnLoop.has(type)) markHandOver()
    },
  }).enable()
  markCalls(MessagePort.prototype, 'postMessage')
  markCalls(Atomics, 'notify')
}
