import { ApiError, ErrorCode } from '#protocol/errors.js'
import { inSlices } from '../../../base/slices.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import type { GroupCoordinator } from '../group-coordinator.js'
import { storeResolution } from './regex.js'
import { compileTopicPattern, type TopicPattern } from './topic-pattern.js'

const SLICE_MS: Millis = 2
/** The most processor time that the expressions of one group may take. */
const MATCH_MS_MAX: Millis = 10_000
/** The most matches that all expressions of one group may have together. */
const MATCHES_MAX = 2_000_000
/** The size of the cache of regex validation results. Many members send the same regex. */
const CHECKED_MAX = 100

interface Allowance {
  timeMs: Millis
  matches: number
}

/** Matches the regular expressions of groups against all topics. Serves one group at a time, in short time slices. */
export class RegexResolver {
  readonly #groups: GroupCoordinator
  readonly #clock: Clock
  readonly #problems = new Map<string, Promise<string | null>>()
  readonly #queued = new Set<string>()
  #queue = Promise.resolve()
  #isClosed = false

  constructor(groups: GroupCoordinator, clock: Clock) {
    this.#groups = groups
    this.#clock = clock
  }

  /** Validates a regular expression. Resolves with the reason why it is invalid, or with null. */
  problemOf(regex: string): Promise<string | null> {
    const known = this.#problems.get(regex)
    if (known !== undefined) return known
    if (this.#problems.size >= CHECKED_MAX) this.#problems.clear()
    const problem = compileTopicPattern(regex).then(pattern => (typeof pattern === 'string' ? pattern : null))
    this.#problems.set(regex, problem)
    return problem
  }

  /** Finds and stores the topics that match `regexes`, in the background. After a failure, a heartbeat retries. */
  refresh(groupId: string, regexes: readonly string[], mayDescribe: TopicPattern): void {
    if (this.#queued.has(groupId)) return
    this.#queued.add(groupId)
    const finish = () => void this.#queued.delete(groupId)
    this.#queue = this.#queue.then(async () => {
      try {
        const resolution = await this.#resolve(regexes, mayDescribe)
        // Do not wait until the result is replicated, so that the next group's expressions can be matched meanwhile.
        void this.#groups
          .run(
            groupId,
            turn => storeResolution(turn, groupId, resolution),
            () => {},
          )
          .then(finish)
      } catch (error) {
        if (!(error instanceof ApiError)) throw error
        finish()
      }
    })
  }

  close(): void {
    this.#isClosed = true
  }

  async #resolve(regexes: readonly string[], mayDescribe: TopicPattern) {
    const clock = this.#clock
    const { topics } = this.#groups.cluster
    const names = topics.names()
    const matches = new Map<string, ReadonlySet<string> | null>(regexes.map(regex => [regex, null]))
    const resolution = { matches, version: topics.offset }
    const left: Allowance = { timeMs: MATCH_MS_MAX, matches: MATCHES_MAX }
    const slicing = { clock, sliceMs: SLICE_MS, isOver: () => this.#isClosed }
    for (const regex of regexes) {
      await new Promise<void>(resolve => clock.soon(resolve))
      if (this.#isClosed) throw new ApiError(ErrorCode.NOT_COORDINATOR)
      const began = clock.now()
      const pattern = await compileTopicPattern(regex)
      left.timeMs -= clock.now() - began
      if (left.timeMs < 0) break
      if (typeof pattern === 'string') continue
      const found = await inSlices(
        this.#filter(names, name => pattern(name) && mayDescribe(name), left),
        slicing,
      )
      if (found === undefined) throw new ApiError(ErrorCode.NOT_COORDINATOR)
      if (found === null) break
      matches.set(regex, found)
    }
    return resolution
  }

  /** Collects the matching topic names, charging time and matches to the budget `left`. Null if the budget runs out. */
  *#filter(names: readonly string[], matches: TopicPattern, left: Allowance): Generator<void, Set<string> | null> {
    const found = new Set<string>()
    for (const name of names) {
      const began = this.#clock.now()
      if (matches(name)) found.add(name)
      left.timeMs -= this.#clock.now() - began
      if (left.timeMs < 0 || found.size > left.matches) return null
      yield
    }
    left.matches -= found.size
    return found
  }
}
