/*
 * Decides how one replica is repaired. An *attempt* is a series of tasks, which the driver runs one at a time. If
 * damage is left at its end, the machine waits, and begins again with the check.
 *
 *   check --> patch --+--> keep --------------------+--> rebuild --> finish
 *     |               |                             |
 *     |               +--> copy --------------------+
 *     |               |      | it fails             |
 *     |               v      v                      |
 *     '-- missed --> verify --> drop the log -------'       the log then catches up like any follower's
 *       tombstones
 *
 * Only `isOvertaken` is stored. Otherwise, after a restart, the log is either still damaged, or short.
 */

import { strict as assert } from 'node:assert'
import type { OffsetRange } from '#protocol/ottla/scrub-tag.js'
import { backOffMs, doubling } from '../base/back-off.js'
import type { Millis } from '../runtime/ports.js'
import { Findings } from './findings.js'
import { Obstacle } from './obstacles.js'
import { formatRanges } from './offset-ranges.js'

/** The replica at the moment of an event. */
export interface ReplicaView {
  /** `log.repair.enable`. */
  readonly isEnabled: boolean
  /** The worst damage of any segment: `derived` if only transaction indexes and producer state must be rebuilt. */
  readonly damage: 'none' | 'derived' | 'batches'
  /** The offsets that cannot be read. */
  readonly ranges: readonly OffsetRange[]
  /** Whether a suspected segment, or a doubt about lost files, has yet to be checked. */
  readonly isSuspected: boolean
  readonly isCompacting: boolean
  /** Whether the log grows until it is repaired, because compaction pauses meanwhile. False if it has lost files. */
  readonly needsCompaction: boolean
  readonly logEndOffset: number
  readonly highWatermark: number
  readonly leaderEpoch: number
  /** A `released` replica is handed over, and can neither join the ISR nor be elected. */
  readonly role: 'leader' | 'in sync' | 'out of sync' | 'released'
  readonly hasLeader: boolean
  /** The number of committed records that a follower lacks; -1 until its leader has confirmed that their logs match. */
  readonly lag: number
  readonly othersInSync: readonly number[]
  /** Whether the ISR has `min.insync.replicas` members without this replica. */
  readonly isDispensable: boolean
  /** Whether the replica is dispensable, and its leader and the controller would keep it out of the ISR. */
  readonly canBeReleased: boolean
}

/** See Remedies for what each task does. */
export type Task =
  | { readonly type: 'check'; readonly rereadsDamage: boolean }
  | { readonly type: 'patch' | 'keep'; readonly findings: Findings }
  | { readonly type: 'copy'; readonly source: number }
  | { readonly type: 'verify' | 'rebuild' | 'purge' | 'finish' }

export type RepairEffect =
  | Task
  | { readonly type: 'found' }
  | { readonly type: 'drop'; readonly hasMissedTombstones: boolean }
  | { readonly type: 'waits' | 'keeps deleted keys'; readonly obstacle: Obstacle }
  | { readonly type: 'lost'; readonly ranges: string }

export type RepairEvent =
  | { readonly type: 'attempt' }
  /** The running task has ended. An obstacle has kept it from doing all of its work. */
  | { readonly type: 'ended'; readonly obstacle: Obstacle | null }
  /** The running task has failed, because the log or its leader has changed. */
  | { readonly type: 'interrupted' }
  /** A retry may succeed now, for example because a broker has come back. */
  | { readonly type: 'retry' }
  /** The leader has purged tombstones or markers that this follower has not got. */
  | { readonly type: 'missed tombstones' }

const BACK_OFF = doubling(100, 30_000)
/** How often a refetch looks whether its replica is released, or has caught up. */
const POLL_MS: Millis = 500
/** How many retries read the damaged segments again. The disk's read error may be transient. */
const REREADS_MAX = 3
/** A damaged replica leaves the ISR only if its repair takes longer than this. Most repairs are faster. */
const HAND_OVER_MS: Millis = 1000
/** If the ISR cannot spare a damaged leader, it steps down only once in this time, because that interrupts writes. */
const STEP_DOWN_MS: Millis = 60_000
/** If a refetch cannot begin within this time, the operator is told why. */
const RELEASE_MS_MAX: Millis = 30_000
const PURGES_MAX = 3

/** What an attempt has found. `situation` tells whether the damage has changed since, or a retry was asked for. */
interface Attempt {
  readonly findings: Findings
  obstacle: Obstacle | null
  situation: string
  /** Whether the attempt ended while it waited for the controller or for replication, which must be polled. */
  isUnderWay: boolean
}

export class RepairMachine {
  /** When damage was confirmed; Infinity while there are only suspicions. */
  foundAt: Millis = Infinity
  isDone = false
  #task: Task['type'] | null = null
  #running = newAttempt()
  /** The last attempt that has run to its end. */
  #last = newAttempt()
  #attempts = 0
  #retries = 0
  #dueAt: Millis = -Infinity
  /**
   * A refetch is `overtaken` if the leader has purged tombstones before the replica reached them. Starting again might
   * never end, so the replica catches up, and then removes the deleted keys with one copy of the leader's log.
   */
  #refetch: 'none' | 'fetching' | 'overtaken'
  #purges = 0
  /** Where this follower was when its leader showed that it has missed tombstones. */
  #missedAt: Pick<ReplicaView, 'leaderEpoch' | 'logEndOffset'> | null = null
  #verifiedEpoch = -1
  #steppedDown = { at: -Infinity, leaderEpoch: -1 }
  #toldObstacle: Obstacle['kind'] | null = null
  #toldLoss = ''

  constructor(isOvertaken = false) {
    this.#refetch = isOvertaken ? 'overtaken' : 'none'
  }

  /** Whether the log has deleted keys that only a purge can remove. The leader will not tell that again. */
  get isOvertaken(): boolean {
    return this.#refetch === 'overtaken'
  }

  /** When the next attempt is due; Infinity while one runs. */
  deadline(view: ReplicaView): Millis {
    if (this.#task !== null || this.isDone) return Infinity
    return this.#running.situation === this.#situationOf(view) ? this.#dueAt : -Infinity
  }

  /** Returns what the last attempt has found, or null if that may be outdated. */
  outcome(view: ReplicaView): Pick<Attempt, 'findings' | 'obstacle'> | null {
    return this.#last.situation === this.#situationOf(view) ? this.#last : null
  }

  /** Whether all replicas have answered, and none has the damaged records. */
  get isBeyondRepair(): boolean {
    const { missing, unreachable } = this.#last.findings
    return !this.isDone && missing.length > 0 && unreachable.size === 0
  }

  /** Whether this follower must append nothing. That holds only until its leader or its log end changes. */
  hasMissedTombstones({ leaderEpoch, logEndOffset }: ReplicaView): boolean {
    return this.#missedAt?.leaderEpoch === leaderEpoch && this.#missedAt.logEndOffset === logEndOffset
  }

  /**
   * Whether the replica should leave the ISR, and with it any leadership.
   *
   * It stays if all other members of the ISR are damaged in the same place, or if its repair has only just begun. It
   * also stays if the ISR would otherwise fall below `min.insync.replicas`. But a leader then leaves for a moment if it
   * blocks its clients: with damage above the high watermark, or with a repair that has to wait.
   */
  isOut(view: ReplicaView, now: Millis): boolean {
    const { findings, obstacle } = this.#last
    if (this.foundAt === Infinity) return false
    if (this.#refetch !== 'none') return true
    if (view.othersInSync.every(id => findings.damagedToo.has(id))) return false
    if (isInSync(view) && now - this.foundAt < HAND_OVER_MS) return false
    if (view.isDispensable) return true
    if (view.role !== 'leader') return false
    if (view.ranges.some(({ toOffset }) => toOffset > view.highWatermark)) return true

    if (obstacle === null || !view.othersInSync.some(id => findings.undamaged.has(id))) return false
    if (now - this.#steppedDown.at >= STEP_DOWN_MS) this.#steppedDown = { at: now, leaderEpoch: view.leaderEpoch }
    return this.#steppedDown.leaderEpoch === view.leaderEpoch
  }

  /** Returns the effects in the order in which they must be performed. Only the last one can be a task. */
  step(event: RepairEvent, view: ReplicaView, now: Millis): RepairEffect[] {
    switch (event.type) {
      case 'attempt':
        assert.ok(this.#task === null && !this.isDone, 'a replica has one repair task at a time')
        this.#running = newAttempt()
        return this.#begin({ type: 'check', rereadsDamage: this.#attempts > 0 && this.#attempts <= REREADS_MAX })
      case 'ended':
        return this.#onEnded(event.obstacle, view, now)
      case 'interrupted':
        if (this.#task === 'check') this.#running.situation = this.#situationOf(view)
        return this.#backOff(now)
      case 'retry':
        this.#retries++
        return []
      case 'missed tombstones':
        if (this.#refetch !== 'none') this.#refetch = 'overtaken'
        else if (!this.hasMissedTombstones(view)) {
          this.#missedAt = { leaderEpoch: view.leaderEpoch, logEndOffset: view.logEndOffset }
          this.#retries++
        }
        return []
    }
  }

  #onEnded(obstacle: Obstacle | null, view: ReplicaView, now: Millis): RepairEffect[] {
    const attempt = this.#running
    switch (this.#task) {
      case 'check':
        attempt.situation = this.#situationOf(view)
        return this.#afterCheck(view, now)
      case 'patch':
        attempt.obstacle = obstacle
        return this.#afterPatch(view, now)
      case 'copy':
        attempt.obstacle = obstacle
        return obstacle !== null && mayRefetch(view) ? this.#prepareRefetch(view, now) : this.#rebuild(view, now)
      case 'verify':
        attempt.obstacle = obstacle
        return obstacle === null ? this.#drop(view, now) : this.#wait(view, now)
      case 'keep':
        attempt.obstacle ??= obstacle
        return this.#rebuild(view, now)
      case 'rebuild':
        return this.#conclude(view, now)
      case 'purge':
        if (obstacle !== null && (view.isCompacting || ++this.#purges < PURGES_MAX)) return this.#wait(view, now)
        this.#refetch = 'none'
        return [...(obstacle ? [{ type: 'keeps deleted keys', obstacle } as const] : []), ...this.#conclude(view, now)]
      case 'finish':
        if (view.damage !== 'none' || view.isSuspected || this.#mustDrop(view)) return this.#wait(view, now)
        this.#task = null
        this.isDone = true
        return []
      case null:
        return assert.fail('a replica has one repair task at a time: none was running')
    }
  }

  #afterCheck(view: ReplicaView, now: Millis): RepairEffect[] {
    // End a refetch here already. Otherwise new damage that has to wait would keep the replica out of the ISR.
    if (this.#refetch === 'fetching' && hasCaughtUp(view)) this.#refetch = 'none'
    const isNew = view.damage !== 'none' && this.foundAt === Infinity
    if (isNew) this.foundAt = now
    const found: RepairEffect[] = isNew ? [{ type: 'found' }] : []

    if (this.#mustDrop(view)) return [...found, ...this.#prepareRefetch(view, now)]
    // A compaction uses the same temporary file names. Until it ends, the last findings stay.
    if (view.damage !== 'none' && view.isCompacting) return this.#backOff(now, found)
    if (view.damage !== 'batches') return [...found, ...this.#rebuild(view, now)]
    return [...found, ...this.#begin({ type: 'patch', findings: this.#running.findings })]
  }

  #afterPatch(view: ReplicaView, now: Millis): RepairEffect[] {
    const { findings, obstacle } = this.#running
    if (view.damage !== 'batches') return this.#rebuild(view, now)
    if (findings.wholeLogFrom !== null) {
      // During a refetch, the partition has one copy less. So if only one would be left, prefer to copy.
      const refetches = mayRefetch(view) && view.othersInSync.length > 1
      return refetches ? this.#prepareRefetch(view, now) : this.#begin({ type: 'copy', source: findings.wholeLogFrom })
    }

    // Waiting for space would only fill the disk further. A refetch needs none.
    const isCramped = obstacle?.kind === 'space' && findings.missing.length === 0 && view.needsCompaction
    return isCramped && mayRefetch(view) ? this.#prepareRefetch(view, now) : this.#begin({ type: 'keep', findings })
  }

  /** Lets the leader verify its log once this replica may drop its own. */
  #prepareRefetch(view: ReplicaView, now: Millis): RepairEffect[] {
    const attempt = this.#running
    attempt.obstacle = null
    this.#verifiedEpoch = view.leaderEpoch
    if (this.#mayDrop(view)) return this.#begin({ type: 'verify' })

    if (!view.hasLeader) attempt.obstacle = new Obstacle('source', 'the partition has no leader')
    else if (now - this.foundAt > RELEASE_MS_MAX) {
      attempt.obstacle = new Obstacle('source', 'the replica cannot leave the ISR, or cannot reach its leader')
    }
    attempt.isUnderWay = attempt.obstacle === null
    return this.#wait(view, now)
  }

  #drop(view: ReplicaView, now: Millis): RepairEffect[] {
    this.#running.isUnderWay = true
    if (view.leaderEpoch !== this.#verifiedEpoch || !this.#mayDrop(view)) return this.#wait(view, now)

    const drop = { type: 'drop', hasMissedTombstones: this.hasMissedTombstones(view) } as const
    this.#refetch = 'fetching'
    this.#missedAt = null
    this.#last = newAttempt()
    return this.#backOff(now, [drop])
  }

  #mustDrop(view: ReplicaView): boolean {
    return view.isEnabled && this.hasMissedTombstones(view)
  }

  /**
   * The ISR has all committed records: a replica drops its log only while it cannot join the ISR or be elected. A
   * follower that has missed a purge needs no hand-over for that, because it lacks a committed record. The leader must
   * have answered a fetch, so that any records which the leader lacks are already set aside.
   */
  #mayDrop(view: ReplicaView): boolean {
    const isOutside = view.role === 'released' || (view.role === 'out of sync' && this.hasMissedTombstones(view))
    return isOutside && view.isEnabled && view.lag >= 0
  }

  #rebuild(view: ReplicaView, now: Millis): RepairEffect[] {
    return view.damage === 'none' ? this.#conclude(view, now) : this.#begin({ type: 'rebuild' })
  }

  #conclude(view: ReplicaView, now: Millis): RepairEffect[] {
    if (view.damage !== 'none' || view.isSuspected) return this.#wait(view, now)
    if (this.#refetch === 'none') return this.#begin({ type: 'finish' })
    return this.#refetch === 'overtaken' && hasCaughtUp(view) ? this.#begin({ type: 'purge' }) : this.#wait(view, now)
  }

  #begin(task: Task): RepairEffect[] {
    this.#task = task.type
    return [task]
  }

  /** Ends an attempt, and tells the operator what is new about it. */
  #wait(view: ReplicaView, now: Millis): RepairEffect[] {
    const attempt = this.#running
    // If the damage has changed, the findings are outdated, and the next attempt is due at once.
    if (attempt.situation !== this.#situationOf(view)) return this.#backOff(now)
    this.#last = attempt

    const effects: RepairEffect[] = []
    const { obstacle, findings } = attempt
    if (obstacle !== null && obstacle.kind !== this.#toldObstacle) effects.push({ type: 'waits', obstacle })
    this.#toldObstacle = obstacle?.kind ?? this.#toldObstacle
    const ranges = this.isBeyondRepair ? formatRanges(findings.missing) : this.#toldLoss
    if (ranges !== this.#toldLoss) effects.push({ type: 'lost', ranges })
    this.#toldLoss = ranges
    return this.#backOff(now, effects)
  }

  #backOff(now: Millis, effects: RepairEffect[] = []): RepairEffect[] {
    const isPolling = this.#running.isUnderWay || this.#refetch !== 'none'
    this.#task = null
    this.#dueAt = now + Math.min(backOffMs(BACK_OFF, this.#attempts++), isPolling ? POLL_MS : Infinity)
    return effects
  }

  #situationOf({ ranges }: ReplicaView): string {
    return `${this.#retries} ${formatRanges(ranges)}`
  }
}

function newAttempt(): Attempt {
  return { findings: new Findings(), obstacle: null, situation: '', isUnderWay: false }
}

function isInSync({ role }: ReplicaView): boolean {
  return role === 'leader' || role === 'in sync'
}

function mayRefetch({ isEnabled, canBeReleased }: ReplicaView): boolean {
  return isEnabled && canBeReleased
}

/** Whether a follower has all committed records, or has nobody to fetch from. */
function hasCaughtUp({ lag, role, hasLeader }: ReplicaView): boolean {
  return lag === 0 || role === 'leader' || !hasLeader
}
