/** Measures works on brokers that take turns. */
import { describeRounds } from './page.js'
import { Measurements, printRows, type Row } from './table.js'
import { type Measurable, measure, type Work } from './works.js'

export interface Timing {
  /** The load generator. */
  readonly load: string
  readonly rounds: number
  readonly seconds: number
  readonly warmSeconds: number
  readonly runInSeconds: number
}

/** Every second round is reversed, so that a machine that speeds up or slows down favours no broker. */
export function turns<T>(items: readonly T[], rounds: number): T[] {
  return Array.from({ length: rounds }, (_, round) => (round % 2 === 0 ? [...items] : [...items].reverse())).flat()
}

/** Each round begins with the next item, so that three brokers go first once each in three rounds. */
export function rotate<T>(items: readonly T[], rounds: number): T[] {
  return Array.from({ length: rounds }, (_, round) => items.map((_, at) => items[(round + at) % items.length]!)).flat()
}

export function describeTiming({ rounds, seconds, warmSeconds }: Timing): string {
  return `${describeRounds(rounds)} of ${seconds} s, after ${warmSeconds} s of warm-up for Kafka`
}

/** The works share the time. Kafka's compiler needs about half a minute of load; other brokers get a quarter. */
export async function warmUp({ load, warmSeconds }: Timing, broker: Measurable, works: readonly Work[]): Promise<void> {
  for (const work of works) {
    // A work that measures itself in passes makes few requests, so V8 needs the full time too. So does one that
    // connects: V8 optimizes code that runs once per connection only after about 25,000 of them.
    const isSlowToWarm = broker.kind.name === 'Kafka' || work.measure !== undefined || work.args[0] === 'connect'
    const seconds = warmSeconds / works.length / (isSlowToWarm ? 1 : 4)
    await work.prepare?.(load, broker)
    if (seconds > 0) await measure(load, broker, work, seconds, 0)
  }
}

export function byName(brokers: readonly Measurable[]): Map<string, Measurable> {
  return new Map(brokers.map(broker => [broker.kind.name, broker]))
}

/** Measures all rounds of one work after the other, and prints its rows. Returns all rows of `measured`. */
export async function alternate(
  { load, rounds, seconds, runInSeconds }: Timing,
  brokers: ReadonlyMap<string, Measurable>,
  works: readonly Work[],
  measured = new Measurements(),
): Promise<Row[]> {
  for (const work of works) {
    let previous: Measurable | undefined
    for (const [name, broker] of rotate([...brokers], rounds)) {
      measured.add(work, name, await measure(load, broker, work, seconds, broker === previous ? 0 : runInSeconds))
      previous = broker
    }
    const [ourName, theirName] = brokers.size > 1 ? brokers.keys() : []
    printRows(
      measured.rows().filter(row => row.work === work.name),
      ourName,
      theirName,
    )
  }
  return measured.rows()
}
