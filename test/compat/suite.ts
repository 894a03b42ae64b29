import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { logDirectory } from './cache.js'
import { describeEnd, type Finished, type RunOptions, run } from './process.js'
import { type Codec, codecOfFirstBatch } from './wire.js'

/** The result of a check. `error` is missing if it passed. */
export interface CheckResult {
  readonly suite: string
  readonly check: string
  readonly tookMs: number
  readonly error?: string
}

/** The parameters of a suite. */
export interface SuiteContext {
  readonly bootstrap: string
  /** The prefix for all topics, groups and clients of this run. */
  readonly prefix: string
  /** Runs only checks whose name contains this text. Empty: all. */
  readonly match: string
  readonly report: (result: Omit<CheckResult, 'suite'>) => void
  /** Runs one of Kafka's tools by its name. Default: in a new Java process. */
  readonly runTool?: (tool: string, args: readonly string[], options: RunOptions) => Promise<Finished>
}

/** Checks of a client or a set of tools. */
export interface Suite {
  readonly name: string
  readonly about: string
  /** Installs everything the suite needs. */
  readonly install: () => Promise<void>
  readonly run: (context: SuiteContext) => Promise<void>
}

/** Runs a check and reports the result. */
export async function check(context: SuiteContext, name: string, body: () => Promise<void>): Promise<void> {
  if (!name.includes(context.match)) return
  const startedAt = Date.now()
  try {
    await body()
    context.report({ check: name, tookMs: Date.now() - startedAt })
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
    context.report({ check: name, tookMs: Date.now() - startedAt, error: text })
  }
}

/** Runs a check that the later ones need, and throws if it fails. */
export async function step(context: SuiteContext, name: string, body: () => Promise<void>): Promise<void> {
  let hasPassed = false
  await check(context, name, () => body().then(() => void (hasPassed = true)))
  if (!hasPassed) throw new Error('the other checks are left out')
}

/** A program that runs the checks of a suite in the language of the client. */
export interface ClientProgram {
  readonly command: string
  readonly args: readonly string[]
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
  readonly timeoutMs: number
}

/**
 * Runs a client program. Its parameters are in `COMPAT_BOOTSTRAP`, `COMPAT_PREFIX` and `COMPAT_MATCH`. It prints one JSON
 * object per line:
 *
 *     {"check":"name","tookMs":12}   {"check":"name","tookMs":12,"error":"what went wrong"}   one check
 *     {"codec":"gzip","topic":"name","partition":0}     check the codec of the first batch there
 *     {"done":true}                                     the last line: all checks have run
 *
 * Other lines and standard error go to the log of the suite.
 */
export async function runClientProgram(suite: string, context: SuiteContext, program: ClientProgram): Promise<void> {
  const log: string[] = []
  const looks: Promise<void>[] = []
  let done = false
  const onLine = (line: string) => {
    const message = parse(line)
    if (message === undefined) log.push(line)
    else if (message.done === true) done = true
    else if (message.codec !== undefined) looks.push(lookAtCodec(context, message))
    else if (message.check !== undefined) {
      const result = { check: message.check, tookMs: message.tookMs ?? 0 }
      context.report(message.error === undefined ? result : { ...result, error: message.error })
    }
  }
  const finished = await run(program.command, program.args, {
    ...(program.cwd === undefined ? {} : { cwd: program.cwd }),
    env: {
      ...program.env,
      COMPAT_BOOTSTRAP: context.bootstrap,
      COMPAT_PREFIX: context.prefix,
      COMPAT_MATCH: context.match,
    },
    timeoutMs: program.timeoutMs,
    onLine,
  })
  await Promise.all(looks)
  mkdirSync(logDirectory, { recursive: true })
  writeFileSync(join(logDirectory, `${suite}.log`), `${log.join('\n')}\n${finished.stderr}`)
  if (finished.code === 0 && done) return
  const end = describeEnd({ ...finished, stdout: log.join('\n') })
  const how = done ? end : `the program ended before all checks had run\n${end}`
  context.report({ check: 'the client program succeeds', tookMs: 0, error: how })
}

interface ProgramMessage {
  readonly check?: string
  readonly tookMs?: number
  readonly error?: string
  readonly done?: boolean
  readonly codec?: Codec
  readonly topic?: string
  readonly partition?: number
}

function parse(line: string): ProgramMessage | undefined {
  if (!line.startsWith('{')) return undefined
  try {
    return JSON.parse(line) as ProgramMessage
  } catch {
    return undefined
  }
}

/** Some clients silently send uncompressed batches if they misunderstand ApiVersions, so check the stored batch. */
async function lookAtCodec(context: SuiteContext, wanted: ProgramMessage): Promise<void> {
  const startedAt = Date.now()
  const name = `the broker holds ${wanted.codec} batches of ${wanted.codec} records`
  let error: string | undefined
  try {
    const found = await codecOfFirstBatch(context.bootstrap, wanted.topic ?? '', wanted.partition ?? 0)
    if (found !== wanted.codec) error = `the first batch of ${wanted.topic} is ${found}, not ${wanted.codec}`
  } catch (failure) {
    error = String(failure)
  }
  const result = { check: name, tookMs: Date.now() - startedAt }
  context.report(error === undefined ? result : { ...result, error })
}
