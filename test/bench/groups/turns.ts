import { turns } from '../alternate.js'
import type { Running } from '../brokers.js'

/** A work that is ready on one broker. */
export interface Prepared {
  /** Afterwards the work puts no load on the broker, except during `measure`. */
  warmUp(): Promise<void>
  measure(): Promise<number>
  close(): Promise<void>
}

/** Returns the values of all rounds by the name of the broker. */
export async function measureInTurns(
  brokers: readonly Running[],
  rounds: number,
  prepare: (broker: Running) => Promise<Prepared>,
): Promise<Map<string, number[]>> {
  const sides = await Promise.all(
    brokers.map(async broker => ({ name: broker.kind.name, work: await prepare(broker), values: [] as number[] })),
  )
  for (const { work } of sides) await work.warmUp()
  for (const { work, values } of turns(sides, rounds)) values.push(await work.measure())
  await Promise.all(sides.map(({ work }) => work.close()))
  return new Map(sides.map(({ name, values }) => [name, values]))
}
