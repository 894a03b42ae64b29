// Runs batches.mjs, and writes the process id to signals.txt for each SIGTERM.
import { appendFileSync } from 'node:fs'

process.on('SIGTERM', () => {
  appendFileSync('signals.txt', `${process.pid}\n`)
  // Stay alive long enough to receive a second signal that npm forwards.
  setTimeout(() => {}, 500)
})
await import('./batches.mjs')
