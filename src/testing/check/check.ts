import { RefusedError } from '../../base/errors.js'
import { unique } from '../../base/lists.js'
import { now } from '../../runtime/node/real-time.js'
import { type CheckPlan, planOf } from './check-plan.js'
import { type CheckTarget, Inapplicable, Missed, NotShown } from './check-target.js'
import type { CheckOptions, CheckReport, CheckScenario } from './check-types.js'
import { runWithoutFaults } from './first-run.js'
import { noteUntried, onStall, reportSkippedAtStart, settle } from './judge.js'
import { type Outcome, reportOf } from './report.js'
import { SCENARIOS, workAwhile } from './scenarios.js'
import { Interrupted, Trial } from './trial.js'

const PARTITIONS = 3

const checking = new WeakSet<CheckTarget['inside']>()

/** Runs a check. Rejects with TypeError if an option is invalid, or if the command cannot be started. */
export async function check(target: CheckTarget, options: CheckOptions): Promise<CheckReport> {
  const plan = planOf(options)
  if (checking.has(target.inside)) throw new RefusedError('check: another check is running on this broker')
  checking.add(target.inside)
  try {
    await createTopics(plan, target)
    const trial = new Trial(plan, target)
    trial.examiner.oldLines = new Set(await trial.examiner.finished.next())
    const unwatch = target.inside.watch(trial.onRequest)
    return await new Check(trial).run().finally(unwatch)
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
      for (const relay of trial.relays) await relay.listen()
      for (const [index, name] of plan.scenarios.entries()) {
        plan.onProgress?.(`[${index + 1}/${plan.scenarios.length}] ${name}`)
        ledger.begin(name)
        await this.#runScenario(name, index === plan.scenarios.length - 1)
        if (ledger.counts.lost + ledger.counts.stalled > 0) break
      }
      reportSkippedAtStart(trial)
    } catch (error) {
      if (!(error instanceof NotShown)) throw error
      this.#outcomes.set(ledger.scenario, { hasHappened: false, note: error.message })
    } finally {
      await trial.close()
    }
    noteUntried(trial)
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
        if (error.isStall) return await onStall(trial, error.message)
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
      await runWithoutFaults(trial)
    }
    await workAwhile(trial)
    try {
      this.#outcomes.set(name, { hasHappened: true, note: await SCENARIOS[name](trial) })
    } catch (error) {
      if (!(error instanceof Missed || error instanceof Inapplicable)) throw error
      const isLeftOut = error instanceof Inapplicable && !trial.plan.isSelection
      this.#outcomes.set(name, { hasHappened: false, isLeftOut, note: error.message })
    } finally {
      trial.strike = () => null
      trial.isSupervising = true
    }
    await trial.recover()
    const { seen, passed, filters } = trial.ledger
    const mayHaveLost = !filters && !trial.savesRecords && passed.some(entry => entry.passed!.commit !== undefined)
    if (isLast || seen.hasSkipped || mayHaveLost) await settle(trial)
    return true
  }

  async #afterEarlyCommit(): Promise<false> {
    const { trial } = this
    trial.isFeeding = true
    await trial.restart('a crash during a commit')
    const { passed } = trial.ledger
    await trial.recover()
    await settle(trial)
    trial.savesRecords ||= trial.ledger.counts.lost === 0 && passed.some(({ results }) => results !== undefined)
    return false
  }
}
