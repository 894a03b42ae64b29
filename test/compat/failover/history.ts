/** Remembers what the clients were told, and compares it with the logs. crowd.ts describes the lines. */
import type { Logs } from '../../bench/sick/ledger.js'

export class History {
  readonly producers: readonly string[]
  readonly partitions: number
  /** The first occurrence of each error, for the timeline. */
  readonly events: { readonly at: number; readonly what: string }[] = []
  isHolding = false
  /** The number of records of the burst that were acknowledged or have failed. */
  burstResults = 0
  /** The values that each client has written or read, for each partition. */
  readonly #values = new Map<string, string[][]>()
  readonly #readOffsets: number[][]
  readonly #errors = new Map<string, number>()
  readonly #rejectedCommits = new Set<string>()
  #lastWarmUpValue = 0

  constructor(producers: readonly string[], partitions: number) {
    this.producers = producers
    this.partitions = partitions
    for (const client of [...producers, 'group'])
      this.#values.set(
        client,
        Array.from({ length: partitions }, () => []),
      )
    this.#readOffsets = Array.from({ length: partitions }, () => [])
  }

  get acknowledged(): number {
    return this.producers.flatMap(client => this.#values.get(client)!.flat()).length
  }

  add(line: string): void {
    const [client = '', event, ...words] = line.split(' ')
    if (event === 'ok' || event === 'read') this.#values.get(client)![Number(words[0])]!.push(words[1]!)
    if (event === 'read') this.#readOffsets[Number(words[0])]!.push(Number(words[2]))
    if (event === 'rejected') this.#rejectedCommits.add(words[0]!)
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
    return [...this.#values].filter(([, partitions]) => !partitions.every(hasPassed)).map(([client]) => client)
  }

  /**
   * Whether each partition shows the last record that its client has written. The high watermark has then passed all
   * earlier records, so those that are missing will not appear any more.
   */
  isVisibleIn(logs: Logs): boolean {
    return this.producers.every(client =>
      this.#values
        .get(client)!
        .every((values, partition) => values.length === 0 || logs.get(client)![partition]!.includes(values.at(-1)!)),
    )
  }

  /** Returns the counts of all clients, including those that are zero. */
  count(logs: Logs): Record<string, number> {
    const counts: Record<string, number> = {}
    const isAfterWarmUp = (value: string) => value.startsWith('b') || Number(value) > this.#lastWarmUpValue
    const add = (name: string, count: number) => (counts[name] = (counts[name] ?? 0) + count)
    for (const client of this.producers) {
      for (const [partition, acknowledged] of this.#values.get(client)!.entries()) {
        const stored = logs.get(client)![partition]!
        const distinct = new Set(stored)
        const promised = client === 'acks0' ? acknowledged.filter(isAfterWarmUp) : acknowledged
        add(`${client} lost`, promised.filter(value => !distinct.has(value)).length)
        const later = stored.filter(isAfterWarmUp)
        add(`${client} doubled`, later.length - new Set(later).size)
      }
    }

    // The consumer's topic has no transaction markers, so each gap in its offsets is a record that it has skipped.
    for (const offsets of this.#readOffsets) {
      const distinct = new Set(offsets)
      add('group lost', Math.max(-1, ...distinct) + 1 - distinct.size)
      add('group doubled', offsets.length - distinct.size)
    }

    const committed = new Set(logs.get('transactions')!.flat())
    add('transactions misreported', [...this.#rejectedCommits].filter(value => committed.has(value)).length)
    for (const [client, errors] of this.#errors) add(`${client} errors`, errors)
    return counts
  }
}
