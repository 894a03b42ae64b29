import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { check, type SuiteContext } from '../harness/checks.js'
import { logPath } from '../harness/folders.js'
import { describeEnd, run } from '../harness/process.js'
import { type Codec, codecOfFirstBatch } from '../harness/wire.js'

/** Checks of a client or a set of tools. */
export interface Suite {
  readonly name: string
  readonly about: string
  /** Installs everything the suite needs. */
  readonly install: () => Promise<unknown>
  readonly run: (context: SuiteContext) => Promise<void>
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
  writeFileSync(logPath(suite), `${log.join('\n')}\n${finished.stderr}`)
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
function lookAtCodec(context: SuiteContext, { codec, topic = '', partition = 0 }: ProgramMessage): Promise<void> {
  // Clear `match`, because the client program has already used it to select its checks.
  return check({ ...context, match: '' }, `the broker holds ${codec} batches of ${codec} records`, async () => {
    const found = await codecOfFirstBatch(context.bootstrap, topic, partition)
    assert.equal(found, codec, `the first batch of ${topic} is ${found}, not ${codec}`)
  })
}
