import { sharedRuns } from '../../base/waits.js'
import type { JobClock } from '../transfer/clock.js'
import { syncAcls } from './acl-follower.js'
import { findEarlyDeletions } from './retention-check.js'
import type { MirrorSession } from './session.js'
import { expectSource } from './source-identity.js'
import { syncGroupOptions } from './target/options.js'
import type { TopicFollower } from './topic-follower.js'

const INTERVAL_MS_MIN = 2000
const INTERVAL_MS_MAX = 30_000
const QUIET_INTERVAL_MS_MAX = 4000

/** Copies options and ACLs. A source does not announce their changes, so each sync reads them all. */
export class SettingsFollower {
  readonly #session: MirrorSession
  readonly #clock: JobClock
  readonly #topics: TopicFollower
  readonly #syncAcls: () => Promise<void>
  readonly #sync = sharedRuns(() => this.#copy())
  #startedAt = -Infinity
  #quietStartedAt = -Infinity
  #durationMs = 0

  constructor(session: MirrorSession, topics: TopicFollower, syncAcls: () => Promise<void>) {
    this.#syncAcls = syncAcls
    this.#session = session
    this.#clock = session.job.clock
    this.#topics = topics
  }

  /** Spends about 5 % of the time on syncs. */
  async syncIfDue(): Promise<void> {
    const intervalMs = Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, 20 * this.#durationMs))
    if (this.#clock.now() - this.#startedAt >= intervalMs) await this.#sync()
  }

  /** Spends up to 25 % of the time, because a promotion may be waiting. Resolves with whether it has synced. */
  async syncWhileQuiet(): Promise<boolean> {
    if (this.#clock.now() - this.#quietStartedAt < Math.min(QUIET_INTERVAL_MS_MAX, 4 * this.#durationMs)) return false
    this.#quietStartedAt = this.#clock.now()
    await this.#sync()
    return true
  }

  async #copy(): Promise<void> {
    const { job, target } = this.#session
    this.#startedAt = this.#clock.now()
    await this.#topics.syncOptions()
    this.#session.problems.set('retention', await findEarlyDeletions(this.#session))
    if (job.settings.copiesGroups) {
      await expectSource(this.#session)
      this.#session.report('group options', 'configs-not-copied', await syncGroupOptions(job.source.client, target))
    }
    await this.#syncAcls()
    this.#durationMs = this.#clock.now() - this.#startedAt
  }
}

/** Syncs the target's ACLs with the source's. Calls must not overlap. */
export async function followAcls(session: MirrorSession): Promise<void> {
  const { job, target } = session
  if (!job.settings.copiesAcls) return
  // A wiped source has no ACLs, and following it would delete those of the target.
  await expectSource(session)
  const remember = (acls: string[]) => session.update(() => ({ acls }))
  const own = target.state.values.acls ?? []
  const problems = await syncAcls(job.source.client, target.client, job.settings.selection, own, remember)
  session.report('ACLs', 'security-not-copied', problems)
}
