import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { LONG_MAX_TEXT } from '#src/config/option.js'
import type { Peer } from '#src/peers/peer.js'
import type { SuiteContext } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { connectTo } from '../../support/cluster-client.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { compatDirectory } from '../broker.js'
import { succeeds, systemPackages } from '../cache.js'

/** The number of these calls depends on timing, so they are not counted. `?` marks those that arm64 lacks. */
const UNCOUNTED_CALLS = '?epoll_wait,epoll_pwait,futex,sched_yield,clock_gettime,gettimeofday'
/** These calls copy as many bytes as they return. */
const COPYING_CALL = /^(p?(read|write)(v|v2|64)?|send(to|msg)|recv(from|msg))$/
/** hand-overs.cjs makes this call for each hand-over. */
const HAND_OVER_CALL = 'getpriority'
/** Matches the name and result of a finished call. strace splits a call in two lines if another thread comes between. */
const FINISHED_CALL = /^\d+ +(?:<\.\.\. )?(\w+).* = (\S+)/gm

/** What all threads of a broker did during some requests. */
export interface Counts {
  /** The number of system calls by name. */
  readonly calls: ReadonlyMap<string, number>
  readonly handOvers: number
  /** The bytes that system calls copied into and out of the process. */
  readonly kernelBytes: number
  /** The bytes that the process copied within its memory. */
  readonly memoryBytes: number
}

export interface CountedBroker {
  readonly data: string
  readonly producer: Peer
  readonly consumer: Peer
  count(requests: () => Promise<void>): Promise<Counts>
  /** Returns how many bytes the process has read from devices. */
  readDeviceBytes(): number
}

/** How a broker differs from one that does not sync and otherwise has default options. */
export interface Variant {
  readonly overrides?: Readonly<Record<string, string>>
  /** A system call that always fails, as if the kernel lacked it. */
  readonly missingCall?: string
  /** The port of a node of a cluster. Such a node is killed at the end, because a clean stop needs a quorum. */
  readonly clusterPort?: number
}

/** Installs strace, and compiles copies.c into the folder. */
export async function installCounters(folder: string): Promise<void> {
  await systemPackages([
    { packages: ['strace'], present: () => succeeds('strace', ['-V']) },
    { packages: ['gcc', 'libc6-dev'], present: () => succeeds('cc', ['--version']) },
  ])
  const source = join(compatDirectory, 'costs', 'copies.c')
  await runOrThrow('cc', ['-shared', '-fPIC', '-O1', '-fno-builtin', '-o', join(folder, 'copies.so'), source])
}

/** Runs a broker under strace until this part of the suite ends. `folder` is the result of `installCounters`. */
export async function startCountedBroker(
  context: SuiteContext,
  folder: string,
  data: string,
  { overrides = {}, missingCall, clusterPort }: Variant,
): Promise<CountedBroker> {
  const port = clusterPort ?? (await freePort(2))
  const traceFile = join(folder, `trace-${port}`)
  const copyCountFile = join(folder, `copies-${port}`)
  writeFileSync(copyCountFile, Buffer.alloc(8))
  const readMemoryBytes = () => Number(readFileSync(copyCountFile).readBigUInt64LE())
  const wrapper = [
    // With -D, the broker is our child and gets our signals.
    ...['strace', '-D', '-f', '--seccomp-bpf', '-o', traceFile, '-e', 'raw=all', '-e', `trace=!${UNCOUNTED_CALLS}`],
    ...(missingCall === undefined ? [] : ['-e', `inject=${missingCall}:error=ENOSYS`]),
    ...['-E', `LD_PRELOAD=${join(folder, 'copies.so')}`, '-E', `COPY_COUNT_FILE=${copyCountFile}`],
    // The pool of `ottla start`. On a busy machine, a smaller one overflows to workers, which copy what they read.
    ...['-E', 'UV_THREADPOOL_SIZE=16'],
  ]
  const nodeFlags = ['--require', join(compatDirectory, 'costs', 'hand-overs.cjs')]
  const all = { 'log.flush.interval.messages': LONG_MAX_TEXT, ...overrides }
  const broker = await spawnBroker({ port, data, overrides: all, wrapper, nodeFlags })
  context.defer(() => broker.end(clusterPort === undefined ? undefined : 'SIGKILL'))
  const producer = await connectTo(`127.0.0.1:${port}`)
  const consumer = await connectTo(`127.0.0.1:${port}`)
  return {
    data,
    producer,
    consumer,
    async count(requests) {
      const traceStart = statSync(traceFile).size
      const memoryStart = readMemoryBytes()
      await requests()
      // A response can arrive before strace has logged the call that sent it. One more request waits for that.
      await producer.send(ApiVersions, 0, {})
      const memoryBytes = readMemoryBytes() - memoryStart
      return { ...countCalls(readFileSync(traceFile).toString('latin1', traceStart)), memoryBytes }
    },
    readDeviceBytes: () =>
      Number(/^read_bytes: (\d+)/m.exec(readFileSync(`/proc/${broker.program.pid}/io`, 'utf8'))?.[1]),
  }
}

function countCalls(trace: string): Omit<Counts, 'memoryBytes'> {
  const calls = new Map<string, number>()
  let handOvers = 0
  let kernelBytes = 0
  for (const [, name = '', result] of trace.matchAll(FINISHED_CALL)) {
    if (name === HAND_OVER_CALL) handOvers++
    else calls.set(name, (calls.get(name) ?? 0) + 1)
    if (COPYING_CALL.test(name) && Number(result) > 0) kernelBytes += Number(result)
  }
  if (kernelBytes === 0) throw new Error(`the output of strace shows no request: ${trace.slice(0, 500)}`)
  return { calls, handOvers, kernelBytes }
}
