import assert from 'node:assert/strict'
import { choices, number, text } from '../../harness/flags.js'
import { findOrBuild } from '../../releases/builds.js'
import { readFlags } from '../flags.js'
import { compileLoad, temporaryFolder } from '../table.js'
import { measureCopies } from './copy.js'
import { measureLag } from './lag.js'
import { measureMove } from './move.js'
import { measureVerify } from './verify.js'

const ABOUT = `Measures 'ottla mirror' from one broker of Apache Kafka into Ottla. The parts:

  copy   bytes per CPU second and peak memory, beside MirrorMaker 2
  lag    the lag at 10 MiB/s, without and with transactions
  light  the same between two single nodes of Ottla
  move   how long producers pause in a planned move
  verify the time and peak memory of 'ottla mirror verify' for 2 GiB`

const PARTS = ['copy', 'lag', 'light', 'move', 'verify'] as const

const FLAGS = {
  only: choices(PARTS, 'only these parts'),
  mib: number('copy: the size of a round', 256),
  rounds: number('copy, move, verify: the number of rounds', 3),
  warm: number('copy: seconds of load before each program is measured', 60),
  beside: text('REV', 'copy: compare with the mirror of this revision, instead of MirrorMaker 2'),
  seconds: number('lag, light: the duration', 60),
  gib: number('move: the size of the topic; the disk needs twice as much', 10),
}

export async function mirrorBench(args: readonly string[]): Promise<void> {
  const { values, usage } = readFlags('mirror', ABOUT, FLAGS, args)
  const { only = PARTS, mib, rounds, warm, seconds, gib, beside } = values
  assert.ok(Math.min(mib, rounds, warm, seconds, gib) > 0, usage)
  const load = compileLoad(temporaryFolder())
  const parts = {
    copy: async () =>
      measureCopies({
        load,
        mib,
        rounds,
        warmSeconds: warm,
        other: beside === undefined ? null : await findOrBuild(beside),
      }),
    lag: () => measureLag(load, seconds, false),
    light: () => measureLag(load, seconds, true),
    move: () => measureMove(load, gib, rounds),
    verify: () => measureVerify(load, rounds),
  }
  for (const name of only) await parts[name]()
}
