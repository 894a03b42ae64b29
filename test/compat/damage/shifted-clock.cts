/**
 * Preloaded into a node. It adds the milliseconds in the file that its environment names to `Date.now`, and reads that
 * file again on SIGUSR2.
 */
const fs: typeof import('node:fs') = require('node:fs')

const realNow = Date.now
let shiftMs = 0

function readShift(): void {
  shiftMs = Number(fs.readFileSync(process.env.CLOCK_SHIFT_FILE!, 'utf8'))
  fs.writeSync(1, `the test has shifted the clock by ${shiftMs} ms\n`)
}

readShift()
process.on('SIGUSR2', readShift)
// A node ignores a `Date.now` that is not native code, because it takes that for a fake timer. Bound functions pass.
Date.now = (() => realNow() + shiftMs).bind(null)
