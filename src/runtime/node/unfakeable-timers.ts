import { Socket } from 'node:net'
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { Millis } from '../ports.js'

/** Emulates `setTimeout` with the idle timeout of an unconnected socket. Returns a function that cancels it. */
export function startSocketTimer(delayMs: Millis, wake: () => void): () => void {
  // Wait at least 1 ms, because 0 turns a socket's timeout off.
  const socket = new Socket().setTimeout(Math.max(1, delayMs), wake)
  return () => void socket.setTimeout(0).off('timeout', wake)
}

const tasks: (() => void)[] = []
let ports: { readonly port1: MessagePort; readonly port2: MessagePort } | null = null

/** Emulates `setImmediate` by posting a message to this same thread. */
export function startMessageTask(task: () => void): void {
  ports ??= openPorts()
  if (tasks.push(task) === 1) ports.port2.ref()
  ports.port1.postMessage(null)
}

function openPorts(): MessageChannel {
  const channel = new MessageChannel()
  channel.port2.on('message', () => {
    const task = tasks.shift()!
    if (tasks.length === 0) channel.port2.unref()
    task()
  })
  return channel
}

/** Keeps the process alive until the returned function is called. */
export function keepAliveByPort(): () => void {
  const { port1 } = new MessageChannel()
  port1.on('message', () => {})
  return () => port1.close()
}
