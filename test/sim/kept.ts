import { readFileSync } from 'node:fs'
import { FAULTY } from './damage/plan.js'
import { groupKindsOf } from './group-plan.js'
import { ioChoiceOf } from './io-plan.js'
import type { Wanted } from './plan.js'

/** A run to repeat: its seed, and the options chosen by hand. */
export interface KeptRun extends Omit<Wanted, 'isSmall'> {
  readonly seed: number
  readonly mistake: string | null
  readonly sick?: string | null
}

/** The options of a run whose seed decides everything. */
export const DRAWN: Omit<KeptRun, 'seed'> = {
  nodes: null,
  faults: null,
  directories: null,
  transactions: null,
  groups: null,
  io: 'mixed',
  drill: null,
  balance: null,
  tiered: null,
  damage: null,
  mistake: null,
}

/** The runs in seeds.txt. */
export function keptRuns(): KeptRun[] {
  const lines = readFileSync('test/sim/seeds.txt', 'utf8').split('\n')
  return lines
    .map(line => line.replace(/#.*/, '').trim())
    .filter(line => line !== '')
    .map(line => {
      const damage = FAULTY.find(faulty => line.endsWith(`; damage ${faulty}`)) ?? false
      const drawn: KeptRun = { ...DRAWN, seed: Number.parseInt(line, 10), damage, demotion: false }
      if (line.endsWith('; default')) return { ...DRAWN, seed: drawn.seed }
      if (line.endsWith('; drawn') || drawn.damage) return drawn
      const sick = /; sick (\S+)$/.exec(line)?.[1]
      if (sick !== undefined) return { ...DRAWN, seed: drawn.seed, sick }
      if (line.endsWith('; combined')) return { ...drawn, tiered: true, balance: true }
      const [seed, nodes, faults, directories, transactions, groups, io, drill, balance, tiered, mistake] = line
        .split(';')
        .map(part => part.trim())
      return {
        seed: Number(seed),
        nodes: nodes === undefined || nodes === '' ? null : Number(nodes),
        faults: faults === undefined || faults === '' ? null : faults.split(',').map(fault => fault.trim()),
        // Older entries were found with one directory and without transactions.
        directories: directories === undefined || directories === '' ? 1 : Number(directories),
        transactions: transactions === 'transactions',
        groups: groupKindsOf(groups || 'no'),
        io: ioChoiceOf(io || 'no'),
        drill: drill === 'drill',
        balance: balance === 'balance',
        tiered: tiered === 'tiered',
        damage: false,
        demotion: false,
        mistake: mistake || 'no',
      }
    })
}
