import type { Worker } from 'node:worker_threads'
import { apiOf } from '#protocol/messages/index.js'
import { startThread } from '#storage/system/node-start-thread.js'
import { HttpError } from '../../../../../base/http.js'
import { scriptBeside } from '../../../../../runtime/node/job-thread.js'
import { now, startTimer } from '../../../../../runtime/node/real-time.js'
import type { Logger, Millis } from '../../../../../runtime/ports.js'
import type { MessageTasks, TaskContext, TaskInput, TaskName, TaskResult } from '../tasks.js'
import type { LoopCalls, ThreadCalls } from './calls.js'
import { CallChannel } from './channel.js'

/** A thread without tasks ends after this time, which frees its memory. */
const IDLE_MS: Millis = 60_000
/** The heap limits of the thread. A task that exceeds them crashes only the thread, not the node. */
const LIMITS = { maxOldGenerationSizeMb: 512, maxYoungGenerationSizeMb: 16 }
const NO_THREAD =
  "the console's worker thread cannot start: messages are decoded on the event loop, which delays other clients"

interface Started {
  readonly worker: Worker
  readonly channel: CallChannel<ThreadCalls>
  /** Resolves to true once the worker responds, or to false if it fails to start. */
  readonly isReady: Promise<boolean>
}

/**
 * Runs the tasks of the message views on a worker thread, started on first use. On the main thread, the tasks would
 * block the event loop too long: a batch may inflate to 32 MiB, and a record may take a second to decode.
 */
export class MessageThread {
  readonly #script: URL
  readonly #contexts = new Map<number, TaskContext>()
  #started: Started | null = null
  /** The fallback that runs tasks on the main thread if the worker thread fails to start. */
  #inline: Promise<MessageTasks> | null = null
  /** When to try starting a thread again after a failure, whose cause may be temporary. */
  #inlineUntil: Millis = -Infinity
  #nextTask = 0
  /** The open consoles. Each logs only the first failure to start a thread. */
  readonly #consoles = new Set<{ readonly logger: Logger; hasWarned: boolean }>()
  #lastError: unknown = null
  #cancelIdle = (): void => {}

  constructor(script = scriptBeside(import.meta.url, 'messages-worker')) {
    this.#script = script
  }

  /** Registers a console that uses the thread. When the last console closes, the thread is stopped. */
  keepUntil(closed: AbortSignal, logger: Logger): void {
    const user = { logger, hasWarned: false }
    this.#consoles.add(user)
    closed.addEventListener('abort', () => {
      this.#consoles.delete(user)
      if (this.#consoles.size === 0) this.#stop()
    })
  }

  async run<Name extends TaskName>(
    name: Name,
    input: TaskInput<Name>,
    context: TaskContext,
  ): Promise<TaskResult<Name>> {
    context.signal.throwIfAborted()
    if (now() >= this.#inlineUntil) this.#inline = null
    const task = this.#nextTask++
    this.#contexts.set(task, context)
    this.#cancelIdle()
    try {
      const started = this.#inline === null ? this.#start() : null
      if (started !== null && (await started.isReady)) {
        return (await this.#runOn(started, task, name, input, context)) as TaskResult<Name>
      }
      // Do not fall back to the main thread if the request was aborted while the worker was starting.
      context.signal.throwIfAborted()
      return await (await this.#onEventLoop()).run(name, input, context)
    } finally {
      this.#contexts.delete(task)
      if (this.#contexts.size === 0) this.#rest()
    }
  }

  #onEventLoop(): Promise<MessageTasks> {
    for (const user of this.#consoles) {
      if (!user.hasWarned) user.logger.warn({ err: this.#lastError }, NO_THREAD)
      user.hasWarned = true
    }
    if (this.#inline === null) this.#inlineUntil = now() + IDLE_MS
    this.#inline ??= import('../tasks.js').then(({ MessageTasks }) => new MessageTasks())
    return this.#inline
  }

  async #runOn(started: Started, task: number, name: TaskName, input: unknown, context: TaskContext): Promise<unknown> {
    const { client, registry, signal } = context
    const { channel } = started
    if (started !== this.#started) throw failed()
    signal.throwIfAborted()
    const abort = () => void channel.call('abort', task).catch(() => {})
    signal.addEventListener('abort', abort)
    try {
      return await channel.call('run', task, name, input, {
        timeoutMs: client.timeoutMs,
        hasRegistry: registry !== null,
      })
    } finally {
      signal.removeEventListener('abort', abort)
    }
  }

  #start(): Started | null {
    try {
      this.#started ??= this.#newThread()
      this.#started.worker.ref()
      return this.#started
    } catch (error) {
      this.#lastError = error
      return null
    }
  }

  #newThread(): Started {
    const worker = startThread(this.#script, { resourceLimits: LIMITS })
    const channel = new CallChannel<ThreadCalls>(worker, this.#calls())
    const onEnd = (): void => {
      if (this.#started?.worker === worker) this.#started = null
      channel.fail(failed())
    }
    worker.on('exit', onEnd).on('error', error => {
      this.#lastError = error
      onEnd()
    })
    const isReady = channel.call('ping').then(
      () => true,
      () => false,
    )
    return { worker, channel, isReady }
  }

  #calls(): LoopCalls {
    const of = (task: number): TaskContext => {
      const context = this.#contexts.get(task)
      if (context === undefined) throw new HttpError(503, 'The request has ended.')
      return context
    }
    return {
      topics: (task, names) => of(task).client.topics(names),
      toAny: (task, apiKey, request) => of(task).client.toAny(apiOf(apiKey)!, request as never),
      toLeader: (task, partitions, apiKey, request) =>
        of(task).client.toLeader(partitions, apiOf(apiKey)!, request as never),
      registry: (task, method, path, body) => of(task).registry!.request(method, path, body),
      emit: (task, piece) => of(task).emit(piece),
    }
  }

  #rest(): void {
    this.#started?.worker.unref()
    if (this.#consoles.size === 0) this.#stop()
    else this.#cancelIdle = startTimer(IDLE_MS, () => this.#stop())
  }

  #stop(): void {
    this.#cancelIdle()
    void this.#started?.worker.terminate()
    this.#started = null
  }
}

function failed(): HttpError {
  const cause = 'The thread for messages has ended, perhaps for lack of memory.'
  return new HttpError(503, `${cause} If you sent a message, it may have been written.`)
}
