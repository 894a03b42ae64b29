import { writeFile, writeFileSync } from 'node:fs'
import pino from 'pino'
import { valueOr } from '#storage/control-flow.js'
import type { BrokerLoggers } from '../../handlers/support/broker-loggers.js'
import { AUDIT_COMPONENT } from '../../request/audit/audit-log.js'
import type { Logger } from '../../runtime/ports.js'
import { printableFields, printableLogger } from '../../runtime/printable-logger.js'
import { isOutputFile } from '../output.js'

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const
export type LogLevelName = (typeof LOG_LEVELS)[number]

/** 'json' writes one object per line, 'text' readable lines. */
const LOG_FORMATS = ['json', 'text'] as const
export type LogFormat = (typeof LOG_FORMATS)[number]

export interface Logging {
  readonly logger: Logger
  /** The logger for the line that says that the node is ready. Like the audit log, it has a fixed level. */
  readonly readyLogger: Logger
  /** The log levels that admin tools read and set. */
  readonly loggers: BrokerLoggers
  readonly format: LogFormat
}

/** Maps pino's log levels to Kafka's, where the names differ. */
const LEVEL_NAMES: Readonly<Record<string, string>> = { silent: 'FATAL' }

/**
 * Creates a logger that writes to standard output. The default format is text on a terminal, and JSON otherwise.
 * `onClosed` is called if standard output is a pipe without a reader.
 */
export async function createLogger(
  level: LogLevelName,
  format: LogFormat = process.stdout.isTTY === true ? 'text' : 'json',
  onClosed?: () => void,
): Promise<Logging> {
  const output = isOutputFile() ? fileOutput() : streamOutput(onClosed)
  const root = format === 'text' ? await prettyLogger(level, output) : jsonLogger(level, output)
  // Track the child loggers: pino copies the level when it creates a child, so a change must be applied to each.
  const children = new Set<pino.Logger>([root])
  const wrap = (logger: pino.Logger, hasFixedLevel = false): Logger => {
    // The level selects diagnostics. Programs wait for the ready line and auditors rely on the audit log, so these are
    // written at every level, also one that a client sets. Only a start with 'silent' asks for no output at all.
    if (hasFixedLevel) logger.level = level === 'silent' ? 'silent' : 'info'
    else children.add(logger)
    return {
      ...printableLogger(logger),
      child: fields =>
        wrap(logger.child(printableFields(fields)), 'component' in fields && fields.component === AUDIT_COMPONENT),
    }
  }
  const loggers: BrokerLoggers = {
    levels: () => new Map([['root', LEVEL_NAMES[root.level] ?? root.level.toUpperCase()]]),
    setLevel: (_logger, name) => {
      for (const logger of children) logger.level = (name ?? level).toLowerCase()
    },
  }
  return { logger: wrap(root), readyLogger: wrap(root.child({}), true), loggers, format }
}

/** While standard output is blocked, this many bytes of log lines are kept. Further lines are dropped. */
const UNWRITTEN_BYTES_MAX = 4 * 1024 * 1024

type Destination = pino.DestinationStream

/**
 * Writes to a file on a thread, because its volume may be frozen or stalled. An exit writes the remaining lines, also
 * after an uncaught error. The broker continues if writing fails, as on a full disk.
 */
function fileOutput(): Destination {
  let waiting = ''
  let isWriting = false
  const writeNext = (): void => {
    isWriting = waiting !== ''
    if (isWriting) writeFile(1, waiting, writeNext)
    waiting = ''
  }
  process.on('exit', () => valueOr(() => writeFileSync(1, waiting), null))
  return {
    write: line => {
      if (waiting.length < UNWRITTEN_BYTES_MAX) waiting += line
      if (!isWriting) writeNext()
    },
  }
}

/** Writes to a pipe or a terminal at once, so that the last line before a crash is not lost. Ignores errors. */
function streamOutput(onClosed: (() => void) | undefined): Destination {
  const destination = pino.destination({ dest: 1, sync: true, maxLength: UNWRITTEN_BYTES_MAX })
  destination.on('error', ({ code }: NodeJS.ErrnoException) => {
    if (code === 'EPIPE') onClosed?.()
  })
  return destination
}

function jsonLogger(level: LogLevelName, destination: Destination): pino.Logger {
  const options = { level, base: null, timestamp: pino.stdTimeFunctions.isoTime }
  return pino(options, destination)
}

async function prettyLogger(level: LogLevelName, destination: Destination): Promise<pino.Logger> {
  const { prettyFactory } = await import('pino-pretty')
  const prettify = prettyFactory({ translateTime: 'SYS:HH:MM:ss.l', ignore: 'pid,hostname', singleLine: true })
  return pino({ level, base: null }, { write: line => destination.write(prettify(line)) })
}
