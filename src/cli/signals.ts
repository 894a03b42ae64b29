import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'

/** A signal that follows another within this time is ignored as a duplicate. */
const SAME_SIGNAL_MS = 500

/**
 * The message with which a parent asks a forked process to stop. Windows cannot send a signal that a process could
 * handle. The process manager pm2 sends the same text.
 */
export const STOP_MESSAGE = 'shutdown'

/**
 * Calls `take` with the name of each signal that asks the process to stop, including Ctrl-Break on Windows and
 * `STOP_MESSAGE`. Quick repeats are ignored, because under `npm run` one Ctrl-C arrives both from the terminal and from
 * npm. Returns a function that removes the listeners.
 */
export function onSignals(signals: readonly NodeJS.Signals[], take: (signal: string) => void): () => void {
  let lastMs = -Infinity
  const ignoresHangUp = isDetached()
  const onSignal = (signal: string): void => {
    if (signal === 'SIGHUP' && ignoresHangUp) return
    const nowMs = performance.now()
    if (nowMs - lastMs < SAME_SIGNAL_MS) return
    lastMs = nowMs
    take(signal)
  }
  const onMessage = (message: unknown): void => {
    if (message === STOP_MESSAGE) onSignal(STOP_MESSAGE)
  }
  const all = new Set(signals)
  if (process.platform === 'win32') all.add('SIGBREAK')
  if (ignoresHangUp) all.add('SIGHUP')
  for (const signal of all) process.on(signal, onSignal)
  if (process.channel !== undefined) {
    process.on('message', onMessage)
    // Listening for messages makes the IPC channel keep the process alive, so undo that.
    process.channel?.unref()
  }
  return () => {
    for (const signal of all) process.off(signal, onSignal)
    process.off('message', onMessage)
  }
}

/**
 * Whether the process seems to run under `nohup`: it has no terminal, and its output is a file or /dev/null. Node.js
 * resets the ignored SIGHUP before our code runs, so that cannot tell us.
 */
function isDetached(): boolean {
  if (process.platform === 'win32' || [0, 1, 2].some(isatty)) return false
  const output = fstatSync(1)
  return output.isFile() || output.isCharacterDevice()
}
