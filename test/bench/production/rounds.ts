import { tmpdir } from 'node:os'
import { readSpace } from '#storage/system/node-space.js'
import { turns } from '../alternate.js'
import { Figures, type Row, row } from '../table.js'

export const MIB = 2 ** 20

/** The figures of one round. */
export type Readings = readonly (readonly [name: string, unit: string, value: number])[]

/** Measures the subjects in turn. Returns a row of medians for each figure. */
export async function measureInTurn<Subject extends { readonly name: string }>(
  work: string,
  subjects: readonly Subject[],
  rounds: number,
  measure: (subject: Subject) => Promise<Readings>,
): Promise<Row[]> {
  const figures = new Figures()
  let readings: Readings = []
  for (const subject of turns(subjects, rounds)) {
    readings = await measure(subject)
    for (const [name, , value] of readings) figures.add(name, subject.name, value)
  }
  return readings.map(([name, unit]) => row(work, { name, unit }, figures.of(name)))
}

/** Throws unless the temporary folder has room for `mib` MiB. */
export function requireFreeSpace(mib: number): void {
  const freeMib = readSpace(tmpdir()).usableBytes / MIB
  if (freeMib >= mib) return
  const [needed, free] = [Math.ceil(mib / 1024), Math.floor(freeMib / 1024)]
  throw new Error(`the benchmark needs ${needed} GiB, but ${tmpdir()} has ${free} GiB free; set TMPDIR to another disk`)
}
