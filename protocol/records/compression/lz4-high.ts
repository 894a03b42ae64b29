import { viewOf } from './copy.js'

/*
 * The high-compression levels of LZ4 for one block of at most 64 KiB. The format is that of the fast level; only the
 * choice of matches differs:
 *
 *   1. from the first byte to the last, find the longest earlier match at each position (hash chains)
 *   2. from the last byte to the first, compute the cheapest encoding of the rest: one literal, or a match
 *   3. from the first byte to the last, write what was chosen
 *
 * The cost of a match does not depend on its distance, so only the longest match at each position is needed.
 */
const BLOCK_BYTES_MAX = 64 * 1024
const HASH_BITS = 15
const LENGTH_MIN = 4
/** Matches may not begin in the last twelve bytes of a block, nor reach into the last five. */
const START_MARGIN = 12
const END_MARGIN = 5

/** The match search parameters of one compression level. */
interface Effort {
  /** How many candidate matches are tried at each position. */
  readonly attempts: number
  /** A match of at least this length is accepted immediately, without trying longer or shorter ones. */
  readonly lengthSufficient: number
}

/**
 * Search parameters, indexed by compression level. Levels beyond the table use the last entry, as in Kafka. The entry
 * for level 9 is unused, because that level selects the fast compressor.
 */
const efforts: readonly Effort[] = [
  { attempts: 2, lengthSufficient: 24 },
  { attempts: 2, lengthSufficient: 24 },
  { attempts: 2, lengthSufficient: 24 },
  { attempts: 4, lengthSufficient: 32 },
  { attempts: 8, lengthSufficient: 32 },
  { attempts: 12, lengthSufficient: 48 },
  { attempts: 16, lengthSufficient: 48 },
  { attempts: 24, lengthSufficient: 64 },
  { attempts: 32, lengthSufficient: 64 },
  { attempts: 48, lengthSufficient: 64 },
  { attempts: 64, lengthSufficient: 96 },
  { attempts: 96, lengthSufficient: 96 },
  { attempts: 128, lengthSufficient: 128 },
]

/** Working memory for one block. */
interface Workspace {
  /** Hash chains: `lastSeen` maps a hash to its last position, and `previous` links to earlier positions or -1. */
  readonly lastSeen: Int32Array
  readonly previous: Int32Array
  /** The match at each position; a length of 0 means a literal. */
  readonly lengths: Int32Array
  readonly distances: Int32Array
  /** For each position: the encoded size of the rest of the block, and the number of literals that start there. */
  readonly costs: Int32Array
  readonly literalRuns: Int32Array
}

/** Allocated on first use: most brokers never need these 1.5 MiB. */
let workspace: Workspace | undefined

function newWorkspace(): Workspace {
  return {
    lastSeen: new Int32Array(1 << HASH_BITS),
    previous: new Int32Array(BLOCK_BYTES_MAX),
    lengths: new Int32Array(BLOCK_BYTES_MAX),
    distances: new Int32Array(BLOCK_BYTES_MAX),
    costs: new Int32Array(BLOCK_BYTES_MAX + 1),
    literalRuns: new Int32Array(BLOCK_BYTES_MAX + 1),
  }
}

/** Writes one lz4 sequence: the literals in `[literalsStart, at)`, then a match. Returns false to stop. */
export type SequenceWriter = (literalsStart: number, at: number, distance: number, length: number) => boolean

/**
 * Chooses the matches for `source[start, end)` and passes each to `write`. Returns the end of the last match, or -1 if
 * `write` returned false. The caller writes the remaining bytes as literals.
 */
export function chooseMatches(
  source: Uint8Array,
  start: number,
  end: number,
  level: number,
  write: SequenceWriter,
): number {
  const size = end - start
  const effort = efforts[Math.min(level, efforts.length - 1)]!
  workspace ??= newWorkspace()
  findLongest(source, start, size, effort, workspace)
  chooseCheapest(size, effort.lengthSufficient, workspace)
  const { lengths, distances } = workspace
  let literalsStart = start
  for (let at = 0; at < size;) {
    const length = lengths[at]!
    if (length === 0) {
      at++
      continue
    }
    if (!write(literalsStart, start + at, distances[at]!, length)) return -1
    at += length
    literalsStart = start + at
  }
  return literalsStart
}

/** Fills in `lengths` and `distances`: the longest match at each position, 0 if there is none. */
function findLongest(
  source: Uint8Array,
  start: number,
  size: number,
  effort: Effort,
  { lastSeen, previous, lengths, distances }: Workspace,
): void {
  const { attempts: attemptsMax, lengthSufficient } = effort
  const view = viewOf(source)
  const lastStart = size - START_MARGIN
  const lastEnd = start + size - END_MARGIN

  lastSeen.fill(-1)
  lengths.fill(0, 0, size)

  for (let at = 0; at <= lastStart; at++) {
    const from = start + at
    const word = view.getInt32(from, true)
    const slot = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS)
    let candidate = lastSeen[slot]!
    previous[at] = candidate
    lastSeen[slot] = at

    // Inside a match that is long enough, reuse the rest of that match instead of searching.
    const before = at === 0 ? 0 : lengths[at - 1]!
    if (before > lengthSufficient) {
      lengths[at] = before - 1
      distances[at] = distances[at - 1]!
      continue
    }

    let longest = LENGTH_MIN - 1
    for (let attempts = attemptsMax; candidate >= 0 && attempts > 0; attempts--) {
      const other = start + candidate
      if (source[other + longest] === source[from + longest] && view.getInt32(other, true) === word) {
        const distance = at - candidate
        let matched = from + LENGTH_MIN
        while (matched + 4 <= lastEnd && view.getInt32(matched, true) === view.getInt32(matched - distance, true))
          matched += 4
        while (matched < lastEnd && source[matched] === source[matched - distance]) matched++
        if (matched - from > longest) {
          longest = matched - from
          distances[at] = distance
          if (longest >= lengthSufficient || matched === lastEnd) break
        }
      }
      candidate = previous[candidate]!
    }
    if (longest >= LENGTH_MIN) lengths[at] = longest
  }
}

/** Chooses the match length that gives the smallest output at each position. A length of 0 selects a literal. */
function chooseCheapest(size: number, lengthSufficient: number, { lengths, costs, literalRuns }: Workspace): void {
  costs[size] = 0
  literalRuns[size] = 0
  for (let at = size - 1; at >= 0; at--) {
    const run = literalRuns[at + 1]! + 1
    // The token encodes a run of up to 14 literals. An extra length byte is needed at 15, then every 255 more.
    let cheapest = costs[at + 1]! + (run >= 15 && (run - 15) % 255 === 0 ? 2 : 1)
    const longest = lengths[at]!
    let chosen = 0
    const shortest = longest >= lengthSufficient ? longest : LENGTH_MIN
    for (let length = longest; length >= shortest; length--) {
      const cost = costs[at + length]! + (length < 19 ? 3 : 4 + Math.floor((length - 19) / 255))
      if (cost < cheapest) {
        cheapest = cost
        chosen = length
      }
    }
    costs[at] = cheapest
    lengths[at] = chosen
    literalRuns[at] = chosen === 0 ? run : 0
  }
}
