import { existsSync } from 'node:fs'
import { Failure, Status, usage } from '../../kafka-client/failure.js'
import type { CheckAllowance, CheckReport, CheckScenario } from '../../testing/check/check-types.js'
import type { RecordToProduce } from '../../testing/controls/data/data-types.js'
import { type EmbeddedBroker, startBroker } from '../../testing/start-broker.js'
import type { ImportFlags } from '../admin/records/import-options.js'
import { interruptible, reportFailure } from '../admin/session.js'
import { Terminal } from '../admin/terminal.js'
import { ParentWatch } from '../node/parent-watch.js'
import { say } from '../output.js'
import { readInput } from './read-input.js'

export interface CheckFlags extends ImportFlags {
  readonly topic: string
  readonly group: string
  readonly done?: string
  readonly doneCommand?: string
  readonly dependency?: readonly string[]
  readonly output?: string
  readonly deadLetter?: readonly string[]
  readonly stopWithParent?: boolean
  readonly exactlyOnce?: boolean
  readonly scenario?: readonly CheckScenario[]
  readonly randomSeed?: number
  readonly keys?: number
  readonly partitions?: number
  readonly timeout?: number
  readonly grace?: number
  readonly outage?: number
  readonly filter?: boolean
  readonly allow?: readonly CheckAllowance[]
  readonly port?: number
  readonly seed?: string
  readonly registry?: number
  readonly input?: string
}

const STATUSES: Readonly<Record<CheckReport['verdict'], number>> = { pass: 0, fail: 1, 'not shown': 3 }
/** The flags whose names differ from those of their options. */
const FLAGS: Readonly<Record<string, string>> = {
  scenarios: 'scenario',
  deadLetters: 'dead-letter',
  doneCommand: 'done-command',
  dependencies: 'dependency',
}
const INPUT_FLAGS =
  /^(format|encoding|keySeparator|delimiter|decimalMark|nullCells|dateFormat|timeZone|\w+Line|\w*[cC]olumn\w*)$/

/** Runs `ottla check`, and returns its exit status: the status of the verdict, or 2 if the check cannot run. */
export async function runCheck(command: readonly string[], flags: CheckFlags): Promise<number> {
  const terminal = new Terminal(process)
  let status = 0
  const interrupt = (): void => {
    parent?.close()
    process.emit('SIGTERM', 'SIGTERM')
  }
  process.once('SIGHUP', interrupt)
  const parent = flags.stopWithParent ? new ParentWatch(interrupt) : null
  try {
    await interruptible(async signal => {
      await using kafka = await start(flags)
      const records = flags.input === undefined ? undefined : await readInput(kafka, flags)
      const report = await check(kafka, command, flags, { records, signal, onProgress: line => terminal.note(line) })
      say(flags.json ? JSON.stringify(report) : `\n${report.text}`)
      status = STATUSES[report.verdict]
    })
    return status
  } catch (thrown) {
    // If the broker then fails to stop too, the first error is the one that explains it.
    const error = thrown instanceof SuppressedError ? thrown.suppressed : thrown
    const isInterrupted = error instanceof Failure && error.status === Status.INTERRUPTED
    const message = (error as Error).message
      .replace(/^check\.command: /, '')
      .replace(/^check\.records\[(\d+)\]\.key/, (_, index) => `--input: the key of record ${Number(index) + 1}`)
      .replace(/^check\.(\w+)/, (_, name) => `--${FLAGS[name] ?? name}`)
    return reportFailure(terminal, isInterrupted ? error : usage(message), flags.json)
  } finally {
    parent?.close()
  }
}

async function start(flags: CheckFlags): Promise<EmbeddedBroker> {
  const { seed, port = 0, registry } = flags
  if ((flags.done ?? flags.doneCommand ?? flags.output) === undefined) {
    throw usage('add --done-command COMMAND, --done FILE or --output TOPIC, to say when a record is finished')
  }
  if (flags.input === undefined && Object.keys(flags).some(name => INPUT_FLAGS.test(name))) {
    throw usage('the flags for input formats need --input FILE')
  }
  if (seed !== undefined && /^\d+$/.test(seed) && !existsSync(seed)) {
    throw usage(`--seed names a file. To repeat a check, use --random-seed ${seed}`)
  }
  // Do not evict members on disconnect: as in Kafka, a live consumer keeps its session when it loses its connection.
  // The check itself evicts the consumers that it has killed.
  const options = { 'group.disconnect.timeout.ms': -1 }
  return await startBroker({
    port,
    options,
    ...(seed !== undefined && { seed }),
    ...(registry !== undefined && { registry }),
  })
}

function check(
  kafka: EmbeddedBroker,
  command: readonly string[],
  flags: CheckFlags,
  rest: { records: RecordToProduce[] | undefined; signal: AbortSignal; onProgress(line: string): void },
): Promise<CheckReport> {
  const { topic, group, done, output, exactlyOnce, keys, partitions, timeout, grace } = flags
  const same = { command, topic, group, done, output, exactlyOnce, keys, partitions, timeout, grace }
  return kafka.check({
    ...same,
    ...rest,
    doneCommand: flags.doneCommand,
    dependencies: flags.dependency,
    outage: flags.outage,
    filter: flags.filter,
    allow: flags.allow,
    deadLetters: flags.deadLetter,
    scenarios: flags.scenario,
    seed: flags.randomSeed,
  })
}
