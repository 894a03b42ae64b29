/** The flag `--minutes`, which bounds the repeats of a suite by time instead of by count. */
import { type Flag, number } from './flags.js'

export function minutesFlag(repeats: string, countFlag: string): Flag<number | undefined> {
  return number(`instead of ${countFlag}: start new ${repeats} until the command has run this long`)
}

/** The time counts from the start of this process. Without `--minutes`, it is never over. */
export function isTimeOver(minutes: number | undefined): boolean {
  return minutes !== undefined && performance.now() >= minutes * 60_000
}
