/**
 * Runs nodes in one process, with real sockets and files but a virtual clock. Usage:
 * `node virtual-nodes.js CLUSTER-ID FILE...`
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { start } from '#src/cli/node/start.js'
import { keepProcessAlive, replaceTime, soon } from '#src/runtime/node/real-time.js'
import { VirtualClock } from '../support/virtual-clock.js'

/**
 * The longest step of the virtual clock. While clients work, the clock follows real time, and this cap keeps a pause on
 * a busy machine from causing timeouts.
 */
const STEP_MS_MAX = 50
/** Between two rounds, the clock jumps this far at a time, so that each periodic task runs once for each jump. */
const JUMP_MS = 30_000
/** The clock jumps only after this many steps in a row without file I/O, so that the nodes have finished their work. */
const QUIET_STEPS = 12

const clock = new VirtualClock()
clock.epochMs = Date.now()
let steppedAt = performance.now()
// The clock also advances between steps. Otherwise a node that busy-polls for a request would spin until the next step.
const sinceStep = () => Math.min(performance.now() - steppedAt, STEP_MS_MAX)
const now = () => clock.now() + sinceStep()
replaceTime({
  now,
  wallTime: () => clock.wallTime(),
  startTimer: (delayMs, wake) => clock.at(now() + delayMs, wake).cancel,
  soon,
  keepProcessAlive,
})

async function step(): Promise<void> {
  await sleep(5)
  clock.jump(sinceStep())
  steppedAt = performance.now()
  await clock.advance(0)
}

async function settle(): Promise<void> {
  for (let quiet = 0; quiet < QUIET_STEPS;) {
    await step()
    quiet = process.getActiveResourcesInfo().some(name => name.includes('Req')) ? 0 : quiet + 1
  }
}

let skipMs = 0
process.on('message', (message: { readonly skipMs?: number }) => {
  skipMs = message.skipMs ?? skipMs
})

const [clusterId, ...files] = process.argv.slice(2)
for (const file of files) {
  void start(file, { override: {}, clusterId: clusterId!, logLevel: 'warn', logFormat: 'json' }).then(process.exit)
}

for (;;) {
  await step()
  if (skipMs === 0) continue
  await settle()
  for (; skipMs > 0; skipMs = Math.max(0, skipMs - JUMP_MS)) {
    clock.jump(JUMP_MS)
    await settle()
  }
  process.send!({ wallTime: clock.wallTime() })
}
