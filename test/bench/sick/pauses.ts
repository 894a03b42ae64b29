/**
 * Measures pauses in wall-clock time. An activity, such as "kafkajs consume", has a track for each partition, group or
 * transactional id. Its pause is the longest time in which any one of its tracks made no progress.
 */

export interface Pause {
  readonly track: string
  readonly from: number
  readonly ms: number
  /** True if the pause ended only after the measured period. */
  readonly isLate: boolean
  /** True if the pause had not ended when it was measured. */
  readonly isOpen: boolean
}

interface Track {
  waitingSince: number
  readonly gaps: [from: number, to: number][]
}

/** Shorter gaps are not stored. */
const GAP_MS_MIN = 50

export class PauseMeter {
  readonly #activities = new Map<string, Map<string, Track>>()

  /** Records progress. The next pause counts from `nextAt`, for a client that waits on purpose. */
  record(activity: string, name: string, at: number, nextAt = at): void {
    const tracks = this.#activities.get(activity) ?? new Map<string, Track>()
    const track = tracks.get(name) ?? { waitingSince: at, gaps: [] }
    this.#activities.set(activity, tracks.set(name, track))
    if (at - track.waitingSince >= GAP_MS_MIN) track.gaps.push([track.waitingSince, at])
    track.waitingSince = Math.max(track.waitingSince, nextAt)
  }

  /** Counts no pause of an activity before `until`. */
  suspend(activity: string, until: number): void {
    for (const track of this.#activities.get(activity)?.values() ?? []) track.waitingSince = until
  }

  countTracks(activity: string): number {
    return this.#activities.get(activity)?.size ?? 0
  }

  /** Whether every track has made progress since `time`. */
  hasProgressed(time: number): boolean {
    return [...this.#activities.values()].every(tracks => [...tracks.values()].every(one => one.waitingSince >= time))
  }

  /** Returns each activity's longest pause that began before `end`. It counts from `start` to its own end, or `now`. */
  longest(start: number, end: number, now: number, includes = (_track: string) => true): Record<string, Pause> {
    const pauses: Record<string, Pause> = {}
    for (const [activity, tracks] of this.#activities) {
      let longest: Pause = { track: '', from: start, ms: 0, isLate: false, isOpen: false }
      for (const [track, { gaps, waitingSince }] of tracks) {
        if (!includes(track)) continue
        for (const [since, to] of [...gaps, [waitingSince, Infinity] as const]) {
          const from = Math.max(since, start)
          const ms = Math.min(to, now) - from
          if (from < end && ms > longest.ms) longest = { track, from, ms, isLate: to > end, isOpen: to > now }
        }
      }
      pauses[activity] = longest
    }
    return pauses
  }
}
