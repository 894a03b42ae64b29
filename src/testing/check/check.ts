import { RefusedError } from '../../base/errors.js'
import { unique } from '../../base/lists.js'
import { shown } from '../../base/place.js'
import { now } from '../../runtime/node/real-time.js'
import { counted } from '../../runtime/text.js'
import { type CheckPlan, planOf } from './check-plan.js'
import { type CheckTarget, NotShown } from './check-target.js'
import type { CheckOptions, CheckReport, CheckScenario } from './check-types.js'
import { fromTopics } from './finished-keys.js'
import type { Entry } from './ledger.js'
import { type Outcome, reportOf } from './report.js'
import { Missed, SCENARIOS, warmUp, workAwhile } from './scenarios.js'
import { Interrupted, Trial } from './trial.js'

const PARTITIONS = 3
/**
 * After the last record is finished, the check waits for duplicates until the consumer has been quiet for this long.
 */
const QUIET_MS = 500

const SURVIVED =
  'The consumer commits records before it has finished them. It finished them after a crash, so it seems to save them.'

const checking = new WeakSet<CheckTarget['inside']>()

/** Runs a check. Rejects with TypeError if an option is invalid, or if the command cannot be started. */
export async function check(target: CheckTarget, options: CheckOptions): Promise<CheckReport> {
  const plan = planOf(options)
  if (checking.has(target.inside)) throw new RefusedError('check: another check is running on this broker')
  checking.add(target.inside)
  try {
    await createTopics(plan, target)
    const check = new Check(new Trial(plan, target))
    const unwatch = target.inside.watch(check.trial.onRequest)
    return await check.run().finally(unwatch)
  } finally {
    checking.delete(target.inside)
  }
}

async function createTopics(plan: CheckPlan, { kafka, inside }: CheckTarget): Promise<void> {
  const { topic, partitions, output, deadLetters = [] } = plan
  await kafka.createTopics({ [topic]: partitions ?? inside.topic(topic)?.partitions ?? PARTITIONS })
  await kafka.createTopics(unique([...deadLetters, ...(output === undefined ? [] : [output])]))
}

/** Runs the scenarios in order, and finds lost records. It stops once a record is lost or the consumer is stuck. */
class Check {
  readonly trial: Trial
  readonly #outcomes = new Map<CheckScenario, Outcome>()
  /** The lines that the consumer had already reported as finished before the check began. */
  #oldLines: ReadonlySet<string> = new Set()
  #isWarm = false

  constructor(trial: Trial) {
    this.trial = trial
  }

  async run(): Promise<CheckReport> {
    const { trial } = this
    const { plan, ledger } = trial
    const startedAt = now()
    plan.onProgress?.(`Checking with seed ${plan.seed}.`)
    try {
      this.#oldLines = new Set(await trial.finished.next())
      for (const [index, name] of plan.scenarios.entries()) {
        plan.onProgress?.(`[${index + 1}/${plan.scenarios.length}] ${name}`)
        ledger.scenario = name
        await this.#runScenario(name, index === plan.scenarios.length - 1)
        if (ledger.counts.lost + ledger.counts.stalled > 0) break
      }
    } catch (error) {
      if (!(error instanceof NotShown)) throw error
      this.#outcomes.set(ledger.scenario, { hasHappened: false, note: error.message })
    } finally {
      await trial.close()
    }
    return reportOf(trial, this.#outcomes, now() - startedAt)
  }

  /**
   * Runs a scenario. If the consumer commits a record before it has processed the record, we interrupt the scenario and
   * kill the consumer. If that crash loses no record, the scenario starts again.
   */
  async #runScenario(name: CheckScenario, isLast: boolean): Promise<void> {
    const { trial } = this
    const { ledger } = trial
    let next = (): Promise<boolean> => this.#attempt(name, isLast)
    for (;;) {
      try {
        if ((await next()) || ledger.counts.lost + ledger.counts.stalled > 0) return
        next = () => this.#attempt(name, isLast)
      } catch (error) {
        if (!(error instanceof Interrupted)) throw error
        const earlier = this.#outcomes.get(name)
        const note = error.isStall && earlier?.hasHappened ? `${earlier.note}; then ${error.message}` : error.message
        this.#outcomes.set(name, { hasHappened: true, note })
        if (error.isStall) return await this.#judge(error.message)
        next = () => this.#afterEarlyCommit()
      }
    }
  }

  async #attempt(name: CheckScenario, isLast: boolean): Promise<true> {
    const { trial } = this
    trial.isTrapSet = trial.plan.scenarios.includes('commit-crash')
    trial.isFeeding = this.#isWarm
    if (name === 'commit-crash') trial.slowDownOutput()
    if (!this.#isWarm) {
      this.#isWarm = true
      await warmUp(trial)
    }
    await workAwhile(trial)
    try {
      this.#outcomes.set(name, { hasHappened: true, note: await SCENARIOS[name](trial) })
    } catch (error) {
      if (!(error instanceof Missed)) throw error
      this.#outcomes.set(name, { hasHappened: false, note: error.message })
    } finally {
      trial.strike = () => null
      trial.isSupervising = true
    }
    await trial.recover()
    if (isLast || trial.ledger.hasSkipped) await this.#settle()
    return true
  }

  async #afterEarlyCommit(): Promise<false> {
    this.trial.isFeeding = true
    await this.trial.restart('a crash during a commit')
    await this.trial.recover()
    await this.#settle()
    if (this.trial.ledger.open.size === 0) this.trial.warnings.add(SURVIVED)
    return false
  }

  /** Stops writing records, and waits until the consumer has processed or lost each record, or makes no progress. */
  async #settle(): Promise<void> {
    const { trial } = this
    const { ledger, plan } = trial
    trial.isFeeding = false
    const startedAt = now()
    // If the consumer has committed records before processing them, and yet lost none in a crash, it must have its own
    // durable queue. It may poll that queue only now and then, so wait longer before we call a record lost.
    const graceMs = Math.max(plan.graceMs, 3 * ledger.fastestMs, trial.warnings.has(SURVIVED) ? plan.timeoutMs / 2 : 0)
    const isSettled = async (): Promise<boolean> => {
      const quietMs = now() - Math.max(trial.reportedAt, startedAt)
      if (ledger.open.size === 0) return quietMs > QUIET_MS
      return quietMs > graceMs && (await this.#undeliverable()).length === ledger.open.size
    }
    for (let count = -1; count < ledger.finishedCount; ) {
      count = ledger.finishedCount
      if (await trial.until('the last records', isSettled, { timeoutMs: plan.timeoutMs + graceMs })) break
    }
    await this.#judge(`no progress for ${plan.timeoutMs / 1000} s`)
  }

  /**
   * Lists the unfinished records that the group will not receive again. We read the committed offsets from the broker,
   * because the broker may have rejected a commit that we saw.
   */
  async #undeliverable(): Promise<Entry[]> {
    const { ledger, plan, target } = this.trial
    const offsets = (await target.kafka.offsets(plan.group, { timeout: '30s' })).filter(
      each => each.topic === plan.topic,
    )
    const committed = new Map(offsets.map(({ partition, offset }) => [partition, offset ?? 0]))
    return [...ledger.open].filter(
      entry => entry.passed?.kind === 'skipped' || entry.offset < (committed.get(entry.partition) ?? 0),
    )
  }

  /** Reports each record that the consumer has not processed: as lost, or as stalled if it can still be delivered. */
  async #judge(stall: string): Promise<void> {
    const { ledger } = this.trial
    const open = [...ledger.open]
    if (open.length === 0) return
    const mistake = await this.#findMistakeInSetup(open)
    if (mistake !== null) throw new NotShown(mistake)
    const lost = new Set(await this.#undeliverable())
    for (const entry of open) {
      const cause = entry.passed?.cause ?? 'the group moved past it, although no commit covered it'
      if (lost.has(entry)) ledger.report('lost', entry, cause, entry.passed?.scenario)
      else ledger.report('stalled', entry, `it was neither finished nor committed: ${stall}`)
    }
  }

  /**
   * Looks for a mistake in the setup of the check that makes finished records seem unfinished. Returns a description of
   * the mistake, or null if the consumer really has not finished them.
   */
  async #findMistakeInSetup(open: readonly Entry[]): Promise<string | null> {
    const { ledger, finished, target, plan } = this.trial
    const records = counted(open.length, 'unfinished record')
    const written = target.kafka.trace({ api: 'Produce' }).requests.flatMap(request => request.topics)
    for (const topic of unique(written).filter(name => name !== plan.topic && name !== plan.output)) {
      const keys = new Set(await fromTopics([topic], target).next())
      if (!open.every(({ key, offset }) => keys.has(key) || keys.has(`${key} ${offset}`))) continue
      return `the consumer wrote the ${records} to ${topic}. If that counts as finished, add --dead-letter ${topic}`
    }
    if (ledger.finishedCount === 0) {
      const { strangeLine: line } = ledger
      const found = line === null ? 'nothing new. Write whole lines, and flush each' : `'${shown(line)}'`
      const expected = `expected keys such as '${shown(open[0]!.key)}' in ${finished.name}`
      return `no record was finished: ${expected}, and found ${found}`
    }
    if (finished.hasShrunk) return `${finished.name} has lost lines. The consumer must open it for appending`
    if (open.every(({ key }) => this.#oldLines.has(key))) {
      return `${finished.name} had the keys of the ${records} before the check began. Empty it`
    }
    if (open.every(({ isCopy }) => isCopy) && !ledger.hasFinishedCopy) {
      return "the input was reused with new keys, but none was finished. Report each record's Kafka key"
    }
    return null
  }
}
