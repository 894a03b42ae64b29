import { appendFileSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterAll, expect, vi } from 'vitest'

/** The sockets and temporary files that this process has open. */
function openFiles() {
  return readdirSync('/proc/self/fd').flatMap(descriptor => {
    try {
      const target = readlinkSync(`/proc/self/fd/${descriptor}`)
      return target.startsWith('socket:') || target.startsWith(tmpdir()) ? [target] : []
    } catch {
      // The descriptor of the listing itself is closed by now.
      return []
    }
  })
}

const megabytes = (file, field) =>
  (Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(readFileSync(`/proc/self/${file}`, 'utf8'))[1]) * 1024) / 1e6

/** After the other hooks of a file, checks that nothing remains open, and reports the memory of the worker. */
export function reportAfterAll() {
  const before = openFiles()
  afterAll(async () => {
    await vi.waitFor(() => expect(openFiles()).toEqual(before), { timeout: 10_000, interval: 5 })
    const memory = { peakMb: megabytes('status', 'VmHWM'), privateMb: megabytes('status', 'RssAnon') }
    globalThis.gc?.()
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    const report = { pid: process.pid, ...memory, liveMb: (heapUsed + arrayBuffers) / 1e6 }
    appendFileSync('reports.jsonl', `${JSON.stringify(report)}\n`)
  })
}
