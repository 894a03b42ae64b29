import { opendir, readFile, stat } from 'node:fs/promises'
import { getHeapStatistics } from 'node:v8'
import { heapLimit, systemMemory } from '../../runtime/node/memory.js'
import { wallTime } from '../../runtime/node/real-time.js'
import type { ReportSeries } from './catalog.js'

const DESCRIPTORS = '/proc/self/fd'
/** The start time of the process. It is calculated once, because a changed value would look like a restart. */
const START_SECONDS = Math.round(wallTime() / 1000 - process.uptime())

/** Reports the process's CPU time, memory and open files. */
export async function reportProcess(report: ReportSeries): Promise<void> {
  const { user, system } = process.cpuUsage()
  const heap = getHeapStatistics()
  report('process_cpu_seconds_total', (user + system) / 1e6)
  report('process_start_time_seconds', START_SECONDS)
  report('ottla_memory_bytes', heap.used_heap_size, 'heap')
  report('ottla_memory_limit_bytes', heapLimit(), 'heap')
  report('ottla_memory_bytes', heap.external_memory, 'buffers')
  try {
    const resident = process.memoryUsage.rss()
    report('process_resident_memory_bytes', resident)
    report('ottla_memory_bytes', resident, 'process')
    report('ottla_memory_limit_bytes', systemMemory(), 'process')
    report('process_open_fds', await countDescriptors())
    const limit = /^Max open files +(\d+)/m.exec(await readFile('/proc/self/limits', 'latin1'))
    if (limit !== null) report('process_max_fds', Number(limit[1]))
  } catch {
    // There is no /proc, or the process cannot open any more files.
  }
}

async function countDescriptors(): Promise<number> {
  // Since Linux 6.2, the size of this folder is the number of open descriptors.
  const { size } = await stat(DESCRIPTORS)
  if (size > 0) return size
  let count = 0
  for await (const _ of await opendir(DESCRIPTORS, { bufferSize: 1024 })) count++
  return count
}
