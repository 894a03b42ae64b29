import type { IoMode } from '#storage/directory-io.js'

export const IO_MODES: readonly IoMode[] = ['inline', 'adaptive', 'queued']

/** Checks the value of a flag `--mode`. */
export function ioModeOf(text: string): IoMode {
  const mode = IO_MODES.find(known => known === text)
  if (mode === undefined) throw new Error(`unknown mode ${text}; there are ${IO_MODES.join(', ')}`)
  return mode
}
