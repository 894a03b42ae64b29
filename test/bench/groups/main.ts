import { join } from 'node:path'
import type { NamedTopic } from '../../compat/assignors/cases.js'
import { choices, number, toggle } from '../../harness/flags.js'
import { turns } from '../alternate.js'
import { kafka, OTTLA_MAIN, ottla, ottlaOf, type Running, start } from '../brokers.js'
import { readFlags } from '../flags.js'
import { describeRounds } from '../page.js'
import { Figures, printRows, publishRows, type Row, row, temporaryFolder } from '../table.js'
import { assignorRows } from './assignors.js'
import { prepareHeartbeats } from './heartbeats.js'
import { joinAndLeave, warmUp } from './rebalance.js'
import { createTopic } from './requests.js'
import { prepareShare } from './share.js'
import { measureInTurns } from './turns.js'

const BROKER_WORKS = ['join', 'leave', 'heartbeats', 'share']
const WORKS = [...BROKER_WORKS, 'assignors']

const ABOUT = `Compares consumer groups, share groups and assignors with Apache Kafka.`

const FLAGS = {
  only: choices(WORKS, 'only these parts'),
  rounds: number('the number of rounds', 3),
  warm: number('seconds of warm-up of Kafka for each type of group; Ottla gets a quarter', 20),
  'skip-kafka': toggle('only measure Ottla'),
}

/** For all brokers. Heartbeat and assignment intervals have their defaults. */
const OPTIONS = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
}
const FAST_OPTION = 'group.fast.rebalance.enable'
const PARTITIONS = 1000

interface Settings {
  readonly works: readonly string[]
  readonly rounds: number
  readonly withKafka: boolean
  warmSeconds(broker: Running): number
}

export async function groupsBench(args: readonly string[]): Promise<void> {
  const { values, usage } = readFlags('groups', ABOUT, FLAGS, args)
  const { only: works = WORKS, rounds } = values
  if (!Number.isInteger(rounds) || rounds < 1) throw new Error(usage)
  const withKafka = !values['skip-kafka']
  const warmSeconds = ({ kind }: Running) => values.warm / (kind.name === 'Kafka' ? 1 : 4)
  const report = (marker: string, rows: readonly Row[], isComplete: boolean) =>
    publishRows(marker, rows, describeRounds(rounds), isComplete)
  const chosen = BROKER_WORKS.filter(work => works.includes(work))
  if (chosen.length > 0)
    report('groups', await brokerRows({ works, rounds, withKafka, warmSeconds }), chosen.length === BROKER_WORKS.length)
  if (works.includes('assignors')) report('assignors', await assignorRows(rounds, withKafka), true)
}

function loggedRow(...args: Parameters<typeof row>): Row {
  return printRows([row(...args)])[0]!
}

async function brokerRows(settings: Settings): Promise<Row[]> {
  const { works, rounds, withKafka, warmSeconds } = settings
  const folder = temporaryFolder()
  const brokers: Running[] = []
  const rows: Row[] = []
  let fast: Running | undefined
  try {
    for (const kind of withKafka ? [ottla, kafka] : [ottla])
      brokers.push(await start(kind, join(folder, kind.name), OPTIONS))
    if (works.includes('join') || works.includes('leave')) {
      const kind = ottlaOf('Ottla', OTTLA_MAIN, ottla.port + 10)
      fast = await start(kind, join(folder, 'fast'), { ...OPTIONS, [FAST_OPTION]: 'true' })
      rows.push(...(await latencyRows(await warmedUp([...brokers, fast], settings), fast, settings)))
      await fast.stop('SIGKILL')
    } else if (works.includes('heartbeats')) {
      await warmedUp(brokers, settings)
    }
    if (works.includes('heartbeats')) {
      const values = await measureInTurns(brokers, rounds, prepareHeartbeats)
      rows.push(loggedRow('heartbeats of 10,000 members', { name: 'CPU', unit: '%' }, values))
    }
    if (works.includes('share')) {
      const values = await measureInTurns(brokers, rounds, broker => prepareShare(broker, rounds, warmSeconds(broker)))
      const figure = { name: 'acknowledged per CPU second', unit: '1,000 records' }
      rows.push(loggedRow('share group with 10 consumers', figure, values))
    }
  } finally {
    for (const broker of [...brokers, fast]) await broker?.stop('SIGKILL')
  }
  return rows
}

/** Returns the large topic of each broker. */
async function warmedUp(brokers: readonly Running[], { warmSeconds }: Settings): Promise<Map<Running, NamedTopic>> {
  const topics = new Map<Running, NamedTopic>()
  for (const broker of brokers) {
    topics.set(broker, await createTopic(broker, 'rebalance', PARTITIONS))
    await warmUp(broker, topics.get(broker)!, warmSeconds(broker))
  }
  return topics
}

async function latencyRows(
  topics: ReadonlyMap<Running, NamedTopic>,
  fast: Running,
  { works, rounds }: Settings,
): Promise<Row[]> {
  const [usual, withOption] = [new Figures(), new Figures()]
  for (const [turn, [broker, topic]] of turns([...topics], rounds).entries()) {
    const { joinMs, leaveMs } = await joinAndLeave(broker, topic, `rebalance-${turn}`, works.includes('leave'))
    const { name } = broker.kind
    for (const figures of name === 'Kafka' ? [usual, withOption] : [broker === fast ? withOption : usual]) {
      figures.add('join', name, joinMs)
      figures.add('leave', name, leaveMs)
    }
  }
  return [
    { work: 'join', title: '1,000 consumers join, 1,000 partitions', name: 'until stable' },
    { work: 'leave', title: 'one of 1,000 consumers leaves', name: 'until its partition is consumed' },
  ]
    .filter(({ work }) => works.includes(work))
    .flatMap(({ work, title, name }) => [
      loggedRow(title, { name, unit: 'ms' }, usual.of(work)),
      loggedRow(`${title}, Ottla with \`${FAST_OPTION}\``, { name, unit: 'ms' }, withOption.of(work)),
    ])
}
