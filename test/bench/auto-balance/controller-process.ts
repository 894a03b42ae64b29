/** A node that is only a controller. It reports the pauses of its event loop, and its log lines, to its parent. */
import { readFileSync } from 'node:fs'
import { createBroker } from '#src/broker/create-broker.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { format } from '#src/metadata/format/bootstrap.js'
import { buildFormatOptions } from '#src/metadata/format/node-format.js'
import { silentLogger } from '#src/runtime/logger.js'
import type { Logger } from '#src/runtime/ports.js'
import { embeddedPorts } from '#src/testing/node-ports.js'

export interface Pauses {
  readonly longestMs: number
  /** The same without the time in which the process had no core, as on a busy machine. */
  readonly longestCpuMs: number
}

const [clusterId = '', options = ''] = process.argv.slice(2)
const loaded = brokerConfigFrom({ properties: new Map(Object.entries<string>(JSON.parse(options))) })
if (!loaded.ok) throw new Error(loaded.lines.join('\n'))
const ports = embeddedPorts(true)
const formatting = buildFormatOptions(loaded.config, { clusterId, quorum: { kind: 'static' }, ignoreFormatted: false })
format(formatting, { disk: ports.disk, wallTime: () => Date.now(), uuid: () => ports.random.uuid() })
const report = (_fields: object, message: string) => void process.send!(message)
const logger: Logger = { ...silentLogger, info: report, warn: report, error: report, child: () => logger }
await createBroker(loaded.config, { ...ports, logger }).start()

/** Of this thread alone. The threads of the garbage collector and the compiler run beside it. */
const cpuMs = (): number => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'latin1'), 10) / 1e6
let pauses: Pauses = { longestMs: 0, longestCpuMs: 0 }
let last = { at: performance.now(), cpuMs: cpuMs() }
setInterval(() => {
  const now = { at: performance.now(), cpuMs: cpuMs() }
  const ms = now.at - last.at
  const longestCpuMs = Math.max(pauses.longestCpuMs, Math.min(ms, now.cpuMs - last.cpuMs))
  pauses = { longestMs: Math.max(pauses.longestMs, ms), longestCpuMs }
  last = now
}, 1)
process.on('message', () => {
  process.send!(pauses)
  pauses = { longestMs: 0, longestCpuMs: 0 }
})
process.on('disconnect', () => process.exit())
process.send!('started')
