/** Is loaded into each node process, and reports its resource usage to the soak suite. It uses none of Ottla's code. */
import { readdirSync } from 'node:fs'
import { writeHeapSnapshot } from 'node:v8'

export interface Question {
  /** The path to which the process writes a heap snapshot, if any. */
  readonly snapshot: string | null
}

export interface Holdings {
  readonly heap: number
  /** The memory of buffers and other objects outside of the heap. */
  readonly external: number
  readonly resident: number
  readonly descriptors: number
  /** The processor time since the start of the process. */
  readonly cpuMs: number
}

// Node.js has slabs of 64 KiB. A few of those are more than the variation that the suite allows.
Buffer.poolSize = 8192

process.on('message', (message: Question | object) => {
  if (!('snapshot' in message)) return
  // Collect twice, because objects that weak callbacks release in the first collection are freed only in the second.
  globalThis.gc!()
  globalThis.gc!()
  const { heapUsed: heap, external, rss: resident } = process.memoryUsage()
  const { user, system } = process.cpuUsage()
  const cpuMs = Math.round((user + system) / 1000)
  const holdings: Holdings = { heap, external, resident, cpuMs, descriptors: readdirSync('/dev/fd').length }
  if (message.snapshot !== null) writeHeapSnapshot(message.snapshot)
  process.send!(holdings)
})

// Exit at once. A controlled shutdown would wait for the other nodes, which are exiting too.
process.on('disconnect', () => process.exit(1))
