import { resolve } from 'node:path'
import { check, inParallel, part, type SuiteContext } from '../../harness/checks.js'
import { number, text, toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { installPrograms, withoutJava } from '../mixed/programs.js'
import { installLibraries } from './clients/application.js'
import { Day, type DayPlan } from './day.js'
import { findWorse } from './outcome.js'
import { checkPlannedMoves, installAiokafka, PLANNED_MOVES } from './planned-moves.js'
import { readRecording, writeRecording } from './recording.js'
import { STORIES } from './stories/all.js'
import type { Story } from './story.js'

/** Stories mostly wait, so several run at once. Kafka needs far more CPU time and memory for each. */
const JOBS = { ottla: 6, kafka: 2 }
const ROUNDS = { short: 3, long: 30 }

export const suite = defineSuite({
  about: `Runs stories in which nothing is broken, while producers and consumers of kafkajs and librdkafka keep running.
Ottla's outcome may not be worse than the recorded outcome of Apache Kafka, and Ottla may raise no false alarm.`,
  parts: Object.fromEntries([...STORIES, PLANNED_MOVES].map(story => [story.name, story])),
  flags: {
    long: toggle('first run the stories on Kafka, and check that it does no better than its recording'),
    record: toggle('first run the stories on Kafka, and write its outcomes into test/compat/ordinary/recorded'),
    ottla: text('FILE', 'test another build'),
    patience: number('after this many seconds, something counts as not happening', 90),
    rounds: number(
      `the restarts and elections of ${PLANNED_MOVES.name} (default ${ROUNDS.short}, and ${ROUNDS.long} with --long)`,
    ),
    jobs: number(`run this many stories at once (default ${JOBS.ottla}, and ${JOBS.kafka} on Kafka)`),
  },
  async install({ flags }) {
    await Promise.all([installLibraries(), installAiokafka()])
    if (flags.long || flags.record) await installPrograms()
  },
  async run(context, { flags, parts }) {
    // Stories with three nodes take longest, so they begin first.
    const stories = STORIES.filter(({ name }) => parts.includes(name)).sort((a, b) => b.nodes - a.nodes)
    const common = { libraries: await installLibraries(), patienceMs: flags.patience * 1000 }
    const runAll = (jobs: number, run: (own: SuiteContext, story: Story) => Promise<void>) =>
      inParallel(stories, flags.jobs ?? jobs, story => part(context, story.name, own => run(own, story)))

    if (flags.long || flags.record) {
      const plan: DayPlan = { ...common, kind: 'kafka', programs: await installPrograms(), kafka: null }
      await runAll(JOBS.kafka, (own, story) => runOnKafka(own, story, plan, flags.record))
    }
    const ottla = flags.ottla && resolve(flags.ottla)
    const plan = { ...common, kind: 'ottla', programs: withoutJava(ottla) } as const
    await runAll(JOBS.ottla, (own, story) => runOnOttla(own, story, plan))

    // This part measures pauses, so it runs alone.
    if (!parts.includes(PLANNED_MOVES.name)) return
    const kafka = flags.long ? ({ kind: 'kafka', programs: await installPrograms() } as const) : null
    const rounds = flags.rounds ?? (flags.long ? ROUNDS.long : ROUNDS.short)
    await part(context, PLANNED_MOVES.name, own => checkPlannedMoves(own, rounds, plan, kafka))
  },
})

function runOnKafka(context: SuiteContext, story: Story, plan: DayPlan, records: boolean): Promise<void> {
  return check(context, records ? 'Kafka is recorded' : 'Kafka does no better than its recording', async () => {
    const { outcome } = await Day.run(context, story, plan)
    if (records) writeRecording(story, outcome)
    expectNone(findWorse(readRecording(story), outcome))
    return [...outcome.errors, ...outcome.interventions].join('\n')
  })
}

function runOnOttla(context: SuiteContext, story: Story, plan: Omit<DayPlan, 'kafka'>): Promise<void> {
  return check(context, story.about, async () => {
    const kafka = readRecording(story)
    const { outcome, alarms } = await Day.run(context, story, { ...plan, kafka })
    expectNone([...findWorse(outcome, kafka), ...alarms.map(alarm => `a false alarm: ${alarm}`)])
  })
}

function expectNone(problems: readonly string[]): void {
  if (problems.length > 0) throw new Error(problems.join('\n'))
}
