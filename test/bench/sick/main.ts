import assert from 'node:assert/strict'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { choices, describeList, type FlagValues, number, text, texts, toggle } from '../../harness/flags.js'
import { commandOf, FLUSH_MESSAGES, NEVER, OTTLA_MAIN } from '../brokers.js'
import { type Cells, formatCells, formatLine } from '../cells.js'
import { positive, readFlags } from '../flags.js'
import { publish } from '../page.js'
import { classpathWithLogger, installClient, LIBRARIES } from './clients.js'
import { FAULTS, VARIANTS } from './faults.js'
import { HARMLESS } from './harmless.js'
import { type Outcome, type Plan, VICTIMS } from './plan.js'
import { cellsOf, formatTimeline, formatWorstCases, headerOf, LEGEND } from './report.js'
import { installNetworkTools, runTrial } from './trial-process.js'

const ALL = { ...FAULTS, ...VARIANTS, ...HARMLESS }
const describe = (faults: typeof ALL) => describeList(Object.entries(faults).map(([name, { about }]) => [name, about]))

const ABOUT = `Measures how long clients pause while one node, disk or link is sick. Needs Linux and root.
Each row gets a new cluster in network namespaces of its own. The exit status is 1 if a trial fails, an acknowledged
record is lost, or a harmless disturbance changes a leader or an ISR.

Faults:\n${describe(FAULTS)}\n\nOnly if named:\n${describe(VARIANTS)}\n\nHarmless:\n${describe(HARMLESS)}`

const FLAGS = {
  faults: { ...choices(Object.keys(ALL), ''), help: 'only these faults or harmless disturbances' },
  harmless: toggle('run all harmless disturbances instead of the faults'),
  victim: choices(VICTIMS, 'the sick node (default both)'),
  clients: choices(['probe', ...LIBRARIES], 'the clients (default all but java; the probe always runs)'),
  tuned: toggle('use the client settings for machines that vanish'),
  seconds: positive('the length of a fault', 20),
  warm: number('seconds of healthy traffic before the fault', 2),
  after: number('seconds to go on after healing', 8),
  'after-max': number('seconds to go on after healing while a client is still stuck', 120),
  build: text('DIR', 'run the Ottla that is built or installed in DIR'),
  kafka: toggle('run Apache Kafka instead of Ottla'),
  nodes: positive('the number of combined nodes', 3),
  partitions: number("the number of the probe's partitions (default two for each node)"),
  tls: toggle('use TLS on all listeners'),
  'broker-listener': toggle('use a separate inter-broker listener'),
  set: texts('NAME=VALUE', 'a further broker config'),
  doctor: toggle('print what `ottla doctor` says after a third of the fault'),
  keep: toggle('keep the logs and the data, and print when each longest pause happened'),
}

/** Installs the programs, because a trial cannot reach a registry. Returns what the plans of all trials share. */
async function prepare(flags: FlagValues<typeof FLAGS>) {
  assert.ok(flags.nodes >= 3, 'three replicas need at least three nodes')
  await installNetworkTools()
  const libraries = LIBRARIES.filter(name => flags.clients?.includes(name) ?? name !== 'java')
  return {
    keepsFolder: flags.keep,
    ottla: flags.build === undefined ? OTTLA_MAIN : commandOf(flags.build),
    kafka: flags.kafka ? ['-cp', await classpathWithLogger()] : null,
    nodes: flags.nodes,
    partitions: flags.partitions ?? 0,
    hasTls: flags.tls,
    hasBrokerListener: flags['broker-listener'],
    configs: [`${FLUSH_MESSAGES}=${NEVER}`, ...flags.set],
    clients: await Promise.all(libraries.map(installClient)),
    isTuned: flags.tuned,
    runsDoctor: flags.doctor,
    warmMs: flags.warm * 1000,
    faultMs: flags.seconds * 1000,
    afterMs: flags.after * 1000,
    afterMsMax: flags['after-max'] * 1000,
  }
}

function printDetails({ keepsFolder, folder }: Plan, outcome: Outcome | null): void {
  if (keepsFolder || outcome === null) console.error(`  The logs are in ${folder}`)
  if (outcome === null) return
  if (keepsFolder) {
    writeFileSync(join(folder, 'timeline.txt'), formatTimeline(outcome, outcome.changes.timeline))
    console.error(formatTimeline(outcome))
  }
  if (outcome.doctor !== null) console.error(outcome.doctor)
}

function hasPassed(fault: string, outcome: Outcome | null): boolean {
  if (outcome?.records?.lost !== 0) return false
  return !(fault in HARMLESS) || outcome.changes.leaders + outcome.changes.isrs === 0
}

export async function sickBench(args: readonly string[]): Promise<void> {
  const { values: flags } = readFlags('sick', ABOUT, FLAGS, args)
  // These handlers stay installed, so that a repeated signal cannot interrupt the removal of the namespaces.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1))
  const shared = await prepare(flags)
  const libraries = shared.clients.map(({ name }) => name)
  const rows: Cells[] = []
  const notes: string[] = []
  const outcomes = new Map<string, Outcome[]>()
  console.error(formatLine(headerOf(libraries)))

  for (const fault of flags.faults ?? Object.keys(flags.harmless ? HARMLESS : FAULTS)) {
    const { hasNoVictim } = ALL[fault]!
    for (const victim of hasNoVictim ? [VICTIMS[0]] : (flags.victim ?? VICTIMS)) {
      const folder = mkdtempSync(join(tmpdir(), 'ottla-sick-'))
      const plan = { ...shared, fault, victim, folder, network: basename(folder) }
      const outcome = await runTrial<Outcome>(new URL('trial.js', import.meta.url), plan)
      const names = [fault, hasNoVictim ? 'all' : victim]
      rows.push([...names, ...(outcome === null ? ['the trial failed'] : cellsOf(outcome, libraries))])
      if (outcome !== null) outcomes.set(fault, [...(outcomes.get(fault) ?? []), outcome])
      notes.push(...(outcome?.notes ?? []).map(note => `- ${names.join(', ')}: ${note}`))
      console.error(formatLine(rows.at(-1)!))
      printDetails(plan, outcome)
      if (!hasPassed(fault, outcome)) process.exitCode = 1
    }
  }

  const table = `${formatCells(headerOf(libraries), rows)}\n\n${notes.join('\n')}`.trimEnd()
  const marker = flags.harmless ? null : `sick${flags.kafka ? '-kafka' : ''}`
  console.log(`\n${LEGEND}.`)
  const hasAllOutcomes = [...outcomes.values()].flat().length === rows.length
  publish(marker, table, `${flags.nodes} nodes, faults of ${flags.seconds} s`, {
    isComplete: hasAllOutcomes && flags.faults === undefined && flags.victim === undefined,
    pageTable: formatWorstCases(outcomes, libraries),
    subject: flags.kafka ? 'Kafka' : flags.build && 'Another build of Ottla',
  })
}
