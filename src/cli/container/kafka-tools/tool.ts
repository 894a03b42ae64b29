import type { Client } from '../../../kafka-client/client.js'
import { Status, usage } from '../../../kafka-client/failure.js'
import { printable } from '../../../runtime/text.js'
import type { Terminal } from '../../admin/terminal.js'

/** The names of a tool's options, without dashes. */
export interface ToolOptions {
  readonly flags?: readonly string[]
  /** The options that need a value. */
  readonly values?: readonly string[]
  /** The options that need a value which may hold a password. */
  readonly secrets?: readonly string[]
  /** The options that may have a value. */
  readonly optional?: readonly string[]
}

/**
 * A parsed command line in the syntax of Kafka's tools. An option may have one or two dashes, `=` before its value, and
 * any unambiguous prefix as its name.
 */
export class ToolArguments {
  readonly operands: string[] = []
  /** The options in their order. A flag has the value ''. */
  readonly #options: { readonly name: string; readonly value: string }[] = []

  /** Parses the words, and throws Failure if they are invalid. `shortNames` maps aliases to option names. */
  constructor(words: readonly string[], options: ToolOptions, shortNames: Readonly<Record<string, string>>) {
    const { flags = [], values = [], secrets = [], optional = [] } = options
    const names = [...flags, ...values, ...secrets, ...optional]
    const rest = [...words]
    for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
      const [, dashes, given, attached] = /^(--?)([^=]+)(?:=(.*))?$/s.exec(word) ?? []
      const name = given && (Object.hasOwn(shortNames, given) ? shortNames[given] : completed(given, names))
      // The shell splits an unquoted password at its spaces, so the message must not show the words after the first.
      const previous = this.#options.at(-1)?.name ?? ''
      if (name === undefined && secrets.includes(previous) && !/^--[a-z-]+$/.test(word)) {
        throw usage(`the argument after the value of --${previous} is not supported. Quote a value that has spaces`)
      }
      if (given === undefined) {
        this.operands.push(word)
        continue
      }
      if (name === undefined) throw usage(`${dashes}${given} is not supported`)
      if (flags.includes(name) && attached !== undefined) throw usage(`--${name} takes no value`)
      const isBare = flags.includes(name) || (optional.includes(name) && (rest[0] ?? '-').startsWith('-'))
      const value = attached ?? (isBare ? '' : rest.shift())
      if (value === undefined) throw usage(`--${name} needs a value`)
      this.#options.push({ name, value })
    }
  }

  has(name: string): boolean {
    return this.all(name).length > 0
  }

  all(...names: string[]): readonly string[] {
    return this.#options.filter(({ name }) => names.includes(name)).map(({ value }) => value)
  }

  /** Returns which of these options is given. Throws Failure unless that is exactly one. */
  action<Name extends string>(...names: Name[]): Name {
    const [given, second] = names.filter(name => this.has(name))
    if (given !== undefined && second === undefined) return given
    throw usage(`expected ${names.length > 1 ? 'exactly one of ' : ''}${names.map(name => `--${name}`).join(', ')}`)
  }

  /** Returns the value of an option. Throws Failure if the option is repeated. */
  one(name: string): string | undefined {
    if (this.all(name).length > 1) throw usage(`--${name} may be given only once`)
    return this.all(name)[0]
  }

  /** Returns the values of a repeatable option whose form is `name=value`. Throws Failure if one has another form. */
  pairs(name: string): (readonly [key: string, value: string])[] {
    return this.all(name).map(text => {
      const [, key, value] = /^\s*([^=]+?)\s*=(.*)$/s.exec(text) ?? []
      if (key === undefined || value === undefined) throw usage(`--${name}: expected name=value`)
      return [key, value.trim()]
    })
  }

  /** Throws Failure if one of the options `names` is given together with the option `other`. */
  expectNoneWith(other: string, ...names: string[]): void {
    const given = this.has(other) ? names.find(name => this.has(name)) : undefined
    if (given !== undefined) throw usage(`--${given} cannot be used with --${other}`)
  }

  /** Throws Failure unless the positional arguments equal `expected`. */
  expectOperands(...expected: string[]): void {
    const other = this.operands.find((word, index) => word !== expected[index])
    if (other !== undefined) throw usage(`'${other.replace(/=.*/s, '=...')}' is not supported`)
    if (this.operands.length < expected.length) throw usage(`expected ${expected.join(' ')}`)
  }
}

function completed(beginning: string, names: readonly string[]): string | undefined {
  if (names.includes(beginning)) return beginning
  const candidates = names.filter(name => name.startsWith(beginning))
  return candidates.length === 1 ? candidates[0] : undefined
}

/** Throws Failure unless the text is a whole number from 1 to `max`. */
export function positiveNumber(what: string, text: string | undefined, max = 2 ** 31 - 1): number {
  if (/^\d+$/.test(text ?? '') && Number(text) >= 1 && Number(text) <= max) return Number(text)
  throw usage(`${what} must be a whole number from 1 to ${max}`)
}

/** Formats a table. Each column is as wide as its longest cell, or as its entry in `widthsMin`. */
export function aligned(rows: readonly (readonly unknown[])[], widthsMin: readonly number[], gap = ' '): string[] {
  const cells = rows.map(row => row.map(cell => printable(String(cell ?? '-'))))
  const widths = cells[0]!.map((_, at) =>
    cells.reduce((max, row) => Math.max(max, row[at]!.length), widthsMin[at] ?? 0),
  )
  return cells.map(row => row.map((cell, at) => cell.padEnd(widths[at]!)).join(gap))
}

export interface ToolTask {
  /** How long to wait for a cluster that is still starting. Default: 60 s, as in Kafka's admin client. */
  readonly waitMs?: number
  /**
   * Runs the task, waiting for the cluster until `deadline` at most. Resolves with lines that are safe to print.
   * `terminal` takes warnings, questions, and the output that must appear even if a later step fails.
   */
  run(client: Client, deadline: number, terminal: Terminal): Promise<readonly string[]>
}

/** A task that needs no cluster, and prints its own output. Resolves with the exit status. */
export type LocalTask = (terminal: Terminal) => Promise<number>

/** An emulation of a Kafka script. It covers only what health checks, init containers and entry points need. */
export interface Tool {
  /** The options besides --bootstrap-server and --command-config. */
  readonly options: ToolOptions
  /** Maps aliases to option names. */
  readonly shortNames?: Readonly<Record<string, string>>
  /** Describes the supported arguments, for error messages. */
  readonly supported: string
  /** The Ottla command that error messages suggest for unsupported arguments. */
  readonly instead: string
  /** Converts the arguments to a task, without connecting. Throws Failure if they are invalid. */
  taskOf(args: ToolArguments): ToolTask | LocalTask
}

export function printing(line: string): LocalTask {
  return terminal => terminal.print([line]).then(() => Status.OK)
}
