/** A small seeded generator of random numbers for tests (mulberry32): the same seed gives the same test. */
export class SeededRandom {
  readonly seed: number
  #state: number

  constructor(seed: number) {
    this.seed = seed
    this.#state = seed >>> 0
  }

  /** Uniform in [0, 1). */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0
    let t = this.#state
    t = Math.imul(t ^ (t >>> 15), t | 1)
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61)
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296
  }

  /** A uniform integer in [0, bound). */
  below(bound: number): number {
    return Math.floor(this.next() * bound)
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!
  }

  bytes(length: number): Buffer {
    const buffer = Buffer.allocUnsafe(length)
    for (let i = 0; i < length; i++) buffer[i] = this.below(256)
    return buffer
  }

  /** A uuid in Kafka's text form. */
  uuid(): string {
    const id = this.bytes(16)
    id[0] = id[0]! & 0x7f
    return id.toString('base64url')
  }
}

/**
 * The seed of a random test: the environment variable SEED, or the fixed seed of `npm test`, or else a new one. Print it
 * if the test fails.
 */
export function testSeed(): number {
  const given = process.env.SEED ?? process.env.DEFAULT_SEED
  return given === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(given)
}

/** Returns a generator with the seed of `testSeed`, and prints the seed with the test's result. */
export function randomFor(context: { diagnostic(text: string): void }): SeededRandom {
  const seed = testSeed()
  context.diagnostic(`SEED=${seed}`)
  return new SeededRandom(seed)
}

/** Returns a damaged copy of `body`: truncated, with changed or added bytes, or replaced by random bytes. */
export function damaged(random: SeededRandom, body: Buffer): Buffer {
  const choice = random.below(4)
  if (choice === 0) return body.subarray(0, random.below(body.length + 1))
  if (choice === 2) return random.bytes(random.below(60))
  if (choice === 3) return Buffer.concat([body, random.bytes(random.below(3))])
  for (let i = 0; i < 3; i++) body[random.below(body.length)] = random.below(256)
  return body
}
