import assert from 'node:assert/strict'
import {
  describeFlags,
  type Flag,
  type Flags,
  type FlagValues,
  number,
  parseFlags,
  text,
  toggle,
} from '../harness/flags.js'
import { RUN_IN_SECONDS } from './works.js'

/** Returns the flags of a benchmark and its help text. With `--help`, it prints that text and exits. */
export function readFlags<Declared extends Flags>(
  name: string,
  about: string,
  flags: Declared,
  args: readonly string[],
) {
  const usage = `npm run bench -- ${name} [options]\n\n${about}\n\n${describeFlags(flags)}`
  const { help, ...values } = parseFlags<Flags>({ ...flags, help: toggle('') }, args).flags
  if (help) {
    console.log(usage)
    process.exit(0)
  }
  return { values: values as FlagValues<Declared>, usage }
}

/** Declares a flag whose value is a number above zero. */
export function positive(help: string, fallback: number): Flag<number> {
  const flag = number(help, fallback)
  const read = (given: readonly string[]) => flag.read(given) || assert.fail('expected a number above 0')
  return { ...flag, read }
}

/** The flags that several benchmarks have. */
export const ONLY = text('WORD,...', 'only rows whose name contains one of the words', '')
export const EXCEPT = text('WORD,...', 'leave out the rows whose name contains one of the words', '')
export const BESIDE = text('REV', 'also measure the load of this commit, or of a folder that is already built')
export const SKIP_KAFKA = toggle('only measure Ottla')
export const RUN_IN = number('seconds of the same work before each measurement; see works.ts', RUN_IN_SECONDS)
export const roundsFlag = (fallback: number) => positive('the number of rounds', fallback)

/** Returns the flags for benchmarks that first warm up the brokers, and then measure each broker in turn. */
export function turnFlags(seconds: number, warm: number) {
  return {
    rounds: roundsFlag(3),
    seconds: positive('the length of a measurement', seconds),
    warm: number("seconds of load before the rounds, for Kafka's compiler; Ottla gets less", warm),
    only: ONLY,
    'skip-kafka': SKIP_KAFKA,
  }
}
