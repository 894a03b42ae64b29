import { fstatSync, type Stats } from 'node:fs'
import { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { type Readable, Writable } from 'node:stream'
import { Failure, Status, usage } from '../../kafka-client/failure.js'
import { now } from '../../runtime/node/real-time.js'
import { printable } from '../../runtime/text.js'
import { syncOpenFile, writeWhole } from '../durable-file.js'
import { seemsClosed } from '../standard-files.js'
import { sizeText } from './table.js'

/** The standard streams of `process`. Tests pass their own. */
export interface Stdio {
  readonly stdin: Readable & { readonly isTTY?: boolean; readonly fd?: number }
  readonly stdout: Writable & { readonly isTTY?: boolean; readonly fd?: number }
  readonly stderr: Writable & { readonly isTTY?: boolean; readonly columns?: number }
}

const PROGRESS_INTERVAL_MS = 200
const ERASE_LINE = '\r\x1b[K'

/** A command's input and output. Results go to standard output; progress, questions and errors to standard error. */
export class Terminal {
  readonly stdio: Stdio
  /** What standard output is connected to. Null for a terminal, and for a stream without a descriptor. */
  readonly #output: Stats | null
  #isSynced = true
  #isClosed = false
  #hasOutput = false
  #showsProgress = false
  #progressText = ''
  #progressTimer: NodeJS.Timeout | undefined

  constructor(stdio: Stdio) {
    this.stdio = stdio
    const { fd, isTTY } = stdio.stdout
    this.#output = typeof fd === 'number' && !isTTY ? fstatSync(fd) : null
    // Ignore 'error' events: `write` handles errors of stdout, and errors of stderr cannot be reported anywhere.
    for (const stream of [stdio.stdout, stdio.stderr]) stream.on('error', () => {})
  }

  /** Whether the reader of the output has exited, as `head` does. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether anything was written to standard output. */
  get hasOutput(): boolean {
    return this.#hasOutput
  }

  /** Whether standard output is piped to another program, whose own output could mix with the progress line. */
  get isPiped(): boolean {
    const { stdout } = this.stdio
    // On Bun and Deno, the stream of a pipe need not be a Socket.
    return !stdout.isTTY && Boolean(stdout instanceof Socket || this.#output?.isFIFO() || this.#output?.isSocket())
  }

  /** Whether the command seems to have started with its standard output closed. */
  get lacksOutput(): boolean {
    return this.#output !== null && seemsClosed(this.stdio.stdout.fd!)
  }

  /** Whether standard output is a file that had content before the command started. */
  get isAppending(): boolean {
    return this.#output?.isFile() === true && this.#output.size > 0
  }

  /** Writes to standard output and waits until the bytes are accepted, so that a slow reader slows the command. */
  async write(data: string | Uint8Array): Promise<void> {
    if (this.#isClosed || data.length === 0) return
    this.#hasOutput = true
    this.#isSynced = false
    if (this.stdio.stdout.isTTY || this.isPiped) this.endProgress()
    const { stdout } = this.stdio
    const error = await new Promise<NodeJS.ErrnoException | null | undefined>(done => {
      // Bypass the stream of a file, because Bun and Deno have their own, which `reportShortWrites` may not reach.
      if (!this.#output?.isFile()) return void stdout.write(data, done)
      writeWhole(stdout.fd!, typeof data === 'string' ? Buffer.from(data) : data)
      done(null)
    }).catch((thrown: NodeJS.ErrnoException) => thrown)
    if (error?.code === 'EPIPE' || error?.code === 'ECONNRESET') this.#isClosed = true
    else if (error) throw new Failure(`cannot write to standard output: ${error.message}`)
  }

  /** If standard output is a file, makes what was written to it survive a power failure. */
  sync(): void {
    if (this.#isSynced || !this.#output?.isFile() || this.isPiped) return
    try {
      syncOpenFile(this.stdio.stdout.fd!)
    } catch (error) {
      throw new Failure(`cannot write to standard output: ${(error as Error).message}`)
    }
    this.#isSynced = true
  }

  print(lines: readonly string[]): Promise<void> {
    return this.write(lines.map(line => `${printable(line)}\n`).join(''))
  }

  note(line: string): void {
    this.endProgress()
    this.stdio.stderr.write(`${printable(line)}\n`)
  }

  /** Replaces the progress line. It appears only on a terminal, and only if the command takes a while. */
  progress(text: string): void {
    const { stderr } = this.stdio
    if (!stderr.isTTY) return
    this.#progressText = text
    this.#progressTimer ??= setTimeout(() => {
      this.#progressTimer = undefined
      this.#showsProgress = true
      stderr.write(ERASE_LINE + printable(this.#progressText).slice(0, (stderr.columns || 80) - 1))
    }, PROGRESS_INTERVAL_MS).unref()
  }

  /** Returns a function like `progress`. Without a terminal, it prints a line once per interval, for a script's log. */
  loggedProgress(intervalMs: number): (text: string) => void {
    let loggedAt = now()
    return text => {
      if (this.stdio.stderr.isTTY) return this.progress(text)
      if (now() - loggedAt < intervalMs) return
      loggedAt = now()
      this.note(text)
    }
  }

  endProgress(): void {
    clearTimeout(this.#progressTimer)
    this.#progressTimer = undefined
    if (this.#showsProgress) this.stdio.stderr.write(ERASE_LINE)
    this.#showsProgress = false
  }

  /** Asks a yes-or-no question about `action`. Throws Failure if the user declines, or if there is no terminal. */
  async expectConsent(action: string, question = `Really ${action}?`): Promise<void> {
    if (!this.stdio.stdin.isTTY) throw usage(`nothing was changed: add --yes to ${action}`)
    if (!/^y(es)?$/i.test((await this.ask(`${question} [y/N]`)).trim())) throw new Failure('nothing was changed')
  }

  /** Reads one line from the user; empty at the end of the input. */
  async ask(question: string, isSecret = false): Promise<string> {
    const { stdin: input, stderr } = this.stdio
    // Hide a secret as it is typed: readline turns off the terminal's echo, and its own echo is discarded here.
    const output = new Writable({ write: (_chunk, _encoding, done) => done() })
    const lines = createInterface({ input, output, terminal: isSecret })
    try {
      return await new Promise((resolve, reject) => {
        lines.once('line', resolve)
        lines.once('close', () => resolve(''))
        lines.once('SIGINT', () => reject(new Failure('interrupted', Status.INTERRUPTED)))
        this.endProgress()
        stderr.write(`${printable(question)} `)
      })
    } finally {
      lines.close()
      if (isSecret) stderr.write('\n')
    }
  }
}

/** Reads a stream to its end. Throws Failure if it has more than `bytesMax` bytes. */
export async function readAll(input: AsyncIterable<Buffer>, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of input) {
    bytes += chunk.length
    if (bytes > bytesMax) throw new Failure(`the input is larger than ${sizeText(bytesMax)}`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
