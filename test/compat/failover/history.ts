/** Remembers what the clients were told, and compares it with the logs. crowd.ts describes the lines. */
import type { Logs } from '../../bench/sick/ledger.js'
import { Ledger, valuesOf } from '../../support/ledger/ledger.js'

export class History {
  readonly producers: readonly string[]
  readonly partitions: number
  /** The first occurrence of each error, for the timeline. */
  readonly events: { readonly at: number; readonly what: string }[] = []
  isHolding = false
  /** The number of records of the burst that were acknowledged or have failed. */
  burstResults = 0
  /** The ledger of each partition of each producer. */
  readonly #ledgers: ReadonlyMap<string, readonly Ledger[]>
  /** What the consumer has read from each partition. */
  readonly #reads: readonly { readonly values: string[]; readonly offsets: number[] }[]
  readonly #errors = new Map<string, number>()
  #lastWarmUpValue = 0

  constructor(producers: readonly string[], partitions: number) {
    this.producers = producers
    this.partitions = partitions
    const createLedgers = (client: string) => Array.from({ length: partitions }, (_, p) => new Ledger(`${client}-${p}`))
    this.#ledgers = new Map(producers.map(client => [client, createLedgers(client)]))
    this.#reads = Array.from({ length: partitions }, () => ({ values: [], offsets: [] }))
  }

  get acknowledged(): number {
    return [...this.#ledgers.values()].flat().reduce((sum, { acknowledged }) => sum + acknowledged.length, 0)
  }

  add(line: string): void {
    const [client = '', event, ...words] = line.split(' ')
    if (event === 'ok') this.#ledgers.get(client)![Number(words[0])]!.acknowledge(words[1]!)
    if (event === 'read') this.#reads[Number(words[0])]!.values.push(words[1]!)
    if (event === 'read') this.#reads[Number(words[0])]!.offsets.push(Number(words[2]))
    if (event === 'rejected') for (const ledger of this.#ledgers.get('transactions')!) ledger.refuse(words[0]!)
    if (event === 'holding') this.isHolding = true
    if (client === 'burst' && (event === 'error' || words[1]?.startsWith('b'))) this.burstResults++
    if (event !== 'error') return
    this.#errors.set(client, (this.#errors.get(client) ?? 0) + 1)
    if (!this.events.some(({ what }) => what === line)) this.events.push({ at: Date.now(), what: line })
  }

  /**
   * Forgets the errors so far, and the duplicates up to `value`. A client that starts on a new cluster may get some of
   * both, on Kafka too. Records that are lost from that time still count, unless they were sent with acks=0:
   * a leader that does not know its new partition yet drops those.
   */
  endWarmUp(value: number): void {
    this.#errors.clear()
    this.#lastWarmUpValue = value
  }

  /** Returns the clients that have not yet written or read a value above `value` in every partition. */
  findBehind(value: number): string[] {
    const hasPassed = (values: readonly string[]) => values.some(one => Number(one) > value)
    const isBehind = (client: string) => !this.#ledgers.get(client)!.every(ledger => hasPassed(ledger.acknowledged))
    return [
      ...this.producers.filter(isBehind),
      ...(this.#reads.every(({ values }) => hasPassed(values)) ? [] : ['group']),
    ]
  }

  /**
   * Whether each partition shows the last record that its client has written. The high watermark has then passed all
   * earlier records, so those that are missing will not appear any more.
   */
  isVisibleIn(logs: Logs): boolean {
    return this.producers.every(client =>
      this.#ledgers
        .get(client)!
        .every(
          ({ acknowledged }, p) => acknowledged.length === 0 || logs.get(client)![p]!.includes(acknowledged.at(-1)!),
        ),
    )
  }

  /** Returns the counts of all clients, including those that are zero. */
  count(logs: Logs): Record<string, number> {
    const counts: Record<string, number> = {}
    const isAfterWarmUp = (value: string) => value.startsWith('b') || Number(value) > this.#lastWarmUpValue
    const add = (name: string, count: number) => (counts[name] = (counts[name] ?? 0) + count)
    const misreported = new Set<string>()
    for (const [client, ledgers] of this.#ledgers) {
      const findings = ledgers.flatMap((ledger, partition) => ledger.check(logs.get(client)![partition]!.entries()))
      add(
        `${client} lost`,
        valuesOf(findings, 'lost').filter(value => client !== 'acks0' || isAfterWarmUp(value)).length,
      )
      add(`${client} doubled`, valuesOf(findings, 'duplicated').filter(isAfterWarmUp).length)
      for (const value of valuesOf(findings, 'refused')) misreported.add(value)
    }

    // The consumer's topic has no transaction markers, so each gap in its offsets is a record that it has skipped.
    for (const { offsets } of this.#reads) {
      const distinct = new Set(offsets)
      add('group lost', Math.max(-1, ...distinct) + 1 - distinct.size)
      add('group doubled', offsets.length - distinct.size)
    }

    add('transactions misreported', misreported.size)
    for (const [client, errors] of this.#errors) add(`${client} errors`, errors)
    return counts
  }
}
