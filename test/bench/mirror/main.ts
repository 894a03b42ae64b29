import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { compileLoad, temporaryFolder } from '../table.js'
import { measureCopies } from './copy.js'
import { measureLag } from './lag.js'
import { measureMove } from './move.js'

const usage = `npm run bench -- mirror [options]

Measures 'ottla mirror' from one broker of Apache Kafka into Ottla. The parts:

  copy   bytes per CPU second and peak memory, beside MirrorMaker 2
  lag    the lag at 10 MiB/s, without and with transactions
  light  the same between two single nodes of Ottla
  move   how long producers pause in a planned move

  --only PARTS   only these parts, separated by commas
  --mib N        copy: the size of a round, default 256
  --rounds N     copy: default 5
  --warm N       copy: seconds of load before each program is measured, default 60
  --seconds N    lag, light: default 60
  --gib N        move: the size of the topic, default 10. The disk needs twice as much
`

export async function mirrorBench(args: readonly string[]): Promise<void> {
  const text = (value: string) => ({ type: 'string', default: value }) as const
  const sizes = { mib: text('256'), rounds: text('5'), warm: text('60'), seconds: text('60'), gib: text('10') }
  const options = { ...sizes, only: text('copy,lag,light,move'), help: { type: 'boolean' } } as const
  const { help, only, ...values } = parseArgs({ args: [...args], options }).values
  if (help) return console.log(usage)
  const load = compileLoad(temporaryFolder())
  const parts: Record<string, () => Promise<void>> = {
    copy: () =>
      measureCopies({ load, mib: Number(values.mib), rounds: Number(values.rounds), warmSeconds: Number(values.warm) }),
    lag: () => measureLag(load, Number(values.seconds), false),
    light: () => measureLag(load, Number(values.seconds), true),
    move: () => measureMove(load, Number(values.gib)),
  }
  const names = only.split(',')
  assert.ok(names.every(name => name in parts) && Object.values(values).every(value => Number(value) > 0), usage)
  for (const name of names) await parts[name]!()
}
