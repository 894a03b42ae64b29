import { setMaxListeners } from 'node:events'
import { ErrorCode, errorName, isRetriable } from '#protocol/errors.js'
import { HttpError } from '../../base/http.js'
import type { Environment } from '../../config/sources.js'
import { Client } from '../../kafka-client/client.js'
import { Failure, Status, shellWord } from '../../kafka-client/failure.js'
import { addressText } from '../../runtime/host-addresses.js'
import { prepareCodecs } from '../../runtime/node/codecs.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import { remoteRegistry } from '../../serde/registry/remote-registry.js'
import { DEFAULT_SERVER } from '../connection/client-settings.js'
import { resolveTarget, type Target, type TargetFlags } from '../connection/target.js'
import { errorLine } from '../json-errors.js'
import { onSignals } from '../signals.js'
import { type Columns, table } from './table.js'
import { type Stdio, Terminal } from './terminal.js'

export interface SessionOptions extends TargetFlags {
  /** The timeout of a request, in ms. */
  readonly timeout: number
  readonly json?: boolean
  readonly yes?: boolean
  readonly dryRun?: boolean
}

/** The context of one run of a command: the client for its cluster, and the terminal of its user. */
export class AdminSession {
  readonly client: Client
  readonly terminal: Terminal
  readonly target: Target
  readonly env: Environment
  readonly #options: SessionOptions
  readonly #end = new AbortController()
  #registry: Promise<RegistryAccess | null> | undefined

  constructor(target: Target, terminal: Terminal, options: SessionOptions, env: Environment = {}) {
    prepareCodecs()
    this.client = new Client(target.settings, reason => terminal.progress(`Retrying: ${reason}`))
    this.target = target
    this.terminal = terminal
    this.env = env
    this.#options = options
    setMaxListeners(0, this.#end.signal)
  }

  /** Returns the schema registry, or null if neither the flags nor the command config name one. */
  registry(): Promise<RegistryAccess | null> {
    const { target } = this
    this.#registry ??= target
      .registry()
      .then(one => one && remoteRegistry(one, this.#end.signal, this.#options.timeout))
    return this.#registry
  }

  /** The flags with which another command reaches the same cluster. Secrets stay in the files that they name. */
  get connectionFlags(): string[] {
    const { profile, commandConfig, settings } = this.target
    if (profile !== null) return ['--profile', profile]
    const servers = settings.bootstrap.map(addressText).join()
    const flags = {
      '-b': servers === DEFAULT_SERVER && !commandConfig ? this.#options.bootstrapServer : servers,
      '--command-config': commandConfig,
      '--msk-iam': this.#options.mskIam,
    }
    return Object.entries(flags).flatMap(([flag, value]) => (value ? [flag, value] : []))
  }

  /** Formats a command for the same cluster, which the user can paste. */
  formatCommand(...words: readonly string[]): string {
    return ['ottla', ...words, ...this.connectionFlags].map(shellWord).join(' ')
  }

  close(): void {
    this.#end.abort()
    this.client.close()
  }

  /** Prints the result: `data` for programs, or `lines` for people. */
  show(data: unknown, lines: readonly string[]): Promise<void> {
    return this.terminal.print(this.#options.json ? [JSON.stringify(data)] : lines)
  }

  showTable<Row>(rows: readonly Row[], columns: Columns<Row>): Promise<void> {
    return this.show(rows, table(rows, columns))
  }

  /**
   * Asks the user to confirm a change that cannot be undone. `data` and `lines` describe the change. Resolves with true
   * if the user agrees or gave --yes, and with false for --dry-run. Otherwise it rejects.
   */
  confirm(action: string, data: unknown, lines: readonly string[]): Promise<boolean> {
    return this.confirmAt(this.client.address, action, data, lines)
  }

  /** Like `confirm`, for a change of the schema registry. */
  async confirmInRegistry(action: string, data: unknown, lines: readonly string[]): Promise<boolean> {
    return this.confirmAt((await this.target.registry())!.urls[0]!, action, data, lines)
  }

  /** Like `confirm`, for a change at any address, such as a folder or bucket. */
  async confirmAt(address: string, action: string, data: unknown, lines: readonly string[]): Promise<boolean> {
    const { terminal } = this
    const { profile } = this.target
    // Print the profile even with --yes, because the command line alone may not show which cluster will be changed.
    if (profile !== null) terminal.note(`Profile ${profile}: ${address}`)
    if (this.#options.dryRun) {
      await this.show(data, [...lines, `Dry run: would ${action}.`])
      return false
    }
    if (this.#options.yes) return true
    for (const line of lines) terminal.note(line)
    await terminal.expectConsent(action, `On ${profile === null ? address : `${profile} (${address})`}, ${action}?`)
    return true
  }

  /** Changes the items in order and stops at the first failure. The completed changes are printed either way. */
  async changeEach<T, R>(items: readonly T[], change: (item: T) => Promise<R>, lineOf: (done: R) => string) {
    const done: R[] = []
    try {
      for (const item of items) {
        this.terminal.progress(`${done.length} of ${items.length} done`)
        done.push(await change(item))
      }
    } finally {
      if (done.length > 0 || items.length === 0) await this.show(done, done.map(lineOf))
    }
  }
}

/** Runs `work` with a signal that Ctrl-C aborts, so that it can clean up. A second Ctrl-C ends the process. */
export async function interruptible(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const stop = new AbortController()
  const forget = onSignals(['SIGINT', 'SIGTERM'], () => {
    if (stop.signal.aborted) process.exit(Status.INTERRUPTED)
    stop.abort(new Failure('interrupted', Status.INTERRUPTED))
  })
  try {
    await work(stop.signal)
    stop.signal.throwIfAborted()
  } finally {
    forget()
  }
}

/** Runs a command, reports its failure, and resolves with the exit status. */
export async function runSession(
  stdio: Stdio,
  env: Environment,
  options: SessionOptions,
  command: (session: AdminSession) => Promise<void>,
  withJsonError = false,
): Promise<number> {
  const terminal = new Terminal(stdio)
  let session: AdminSession | undefined
  try {
    session = new AdminSession(await resolveTarget(options, env, options.timeout), terminal, options, env)
    await command(session)
    terminal.sync()
    return Status.OK
  } catch (error) {
    const status = reportFailure(terminal, error, withJsonError)
    // A Failure with a cause comes from another server, such as a registry or the source of a mirror.
    if (
      session !== undefined &&
      error instanceof Failure &&
      error.cause === undefined &&
      (status === Status.UNREACHABLE || isRetriable(error.code))
    ) {
      const { commandConfig, profile } = session.target
      const config = commandConfig ? ` --command-config ${commandConfig}` : ''
      const iam = options.mskIam ? ` --msk-iam ${options.mskIam}` : ''
      const cluster = profile === null ? session.client.address + config + iam : `--profile ${profile}`
      terminal.note(`To find the cause, run: ottla doctor ${cluster}`)
    }
    return status
  } finally {
    terminal.endProgress()
    session?.close()
  }
}

/** Prints an error and returns the exit status for it. An HttpError always comes from the schema registry. */
export function reportFailure(terminal: Terminal, error: unknown, withJson = false): number {
  const source = error instanceof HttpError && error.status === 403 ? 'the schema registry refuses this user: ' : ''
  const [message, status] = [source + (error as Error).message, toStatus(error)]
  terminal.note(`ottla: ${message}`)
  const code = error instanceof Failure && error.code !== ErrorCode.NONE ? errorName(error.code) : null
  // A result that was printed before the failure remains the only JSON document.
  if (withJson && !terminal.hasOutput) terminal.stdio.stdout.write(errorLine(message, status, code))
  return status
}

function toStatus(error: unknown): number {
  if (error instanceof Failure) return error.status
  return error instanceof HttpError && error.status >= 500 ? Status.UNREACHABLE : Status.FAILED
}
