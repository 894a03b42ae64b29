/** Flags are declared once. Their parser and their help text both come from the declaration. */
import { type ParseArgsConfig, parseArgs } from 'node:util'

export interface Flag<Value> {
  /** The placeholder for the flag's value in the help text. It is empty if the flag takes no value. */
  readonly operand: string
  readonly help: string
  /** Parses the values from all occurrences of the flag. Throws if one is invalid. */
  readonly read: (given: readonly string[]) => Value
}

export type Flags = Readonly<Record<string, Flag<unknown>>>
export type FlagValues<Declared extends Flags> = {
  readonly [Name in keyof Declared]: ReturnType<Declared[Name]['read']>
}

/** A mistake in the command line. */
export class UsageError extends Error {}

/** Declares a flag without a value. */
export function toggle(help: string): Flag<boolean> {
  return { operand: '', help, read: given => given.length > 0 }
}

export function text<Default extends string | undefined = undefined>(
  operand: string,
  help: string,
  fallback?: Default,
): Flag<string | Default> {
  return { operand, help: withDefault(help, fallback), read: given => given.at(-1) ?? (fallback as Default) }
}

/** Declares a flag that may be repeated. */
export function texts(operand: string, help: string): Flag<readonly string[]> {
  return { operand, help: `${help} (repeatable)`, read: given => given }
}

export function number<Default extends number | undefined = undefined>(
  help: string,
  fallback?: Default,
): Flag<number | Default> {
  const read = (given: readonly string[]) => {
    const value = given.at(-1)
    if (value === undefined) return fallback as Default
    if (!/^\d+(\.\d+)?$/.test(value)) throw new Error(`expected a number, not "${value}"`)
    return Number(value)
  }
  return { operand: 'N', help: withDefault(help, fallback), read }
}

/** Declares a flag whose value is one of `words`. */
export function choice<const Word extends string, const Default extends Word | undefined = undefined>(
  words: readonly Word[],
  help: string,
  fallback?: Default,
): Flag<Word | Default> {
  const read = (given: readonly string[]) => (given.length > 0 ? known(given.at(-1)!, words) : (fallback as Default))
  return { operand: 'NAME', help: withDefault(`${help}: ${words.join(', ')}`, fallback), read }
}

/** Declares a flag whose value is a comma-separated list of `words`. If the flag is absent, the value is undefined. */
export function choices<const Word extends string>(words: readonly Word[], help: string): Flag<Word[] | undefined> {
  const read = (given: readonly string[]) =>
    given.length === 0 ? undefined : given.flatMap(list => list.split(',')).map(word => known(word, words))
  return { operand: 'A,B', help: `${help}: ${words.join(', ')}`, read }
}

/** The flag `--match`. A suite that declares it under the name `match` gets its value as `context.match`. */
export const MATCH = text('TEXT', 'only run checks whose name contains TEXT; some need earlier ones', '')

function known<Word extends string>(word: string, words: readonly Word[]): Word {
  if (!words.includes(word as Word)) throw new Error(`there is no "${word}"; there are ${words.join(', ')}`)
  return word as Word
}

function withDefault(help: string, fallback: string | number | undefined): string {
  return fallback === undefined || fallback === '' ? help : `${help} (default ${fallback})`
}

/** Throws a UsageError for an unknown flag, an invalid value, or an operand that is not allowed. */
export function parseFlags<Declared extends Flags>(
  declared: Declared,
  args: readonly string[],
  allowPositionals = false,
): { flags: FlagValues<Declared>; operands: string[] } {
  const options: ParseArgsConfig['options'] = {}
  for (const [name, { operand }] of Object.entries(declared)) {
    options[name] = { type: operand === '' ? 'boolean' : 'string', multiple: true }
  }
  let subject = ''
  try {
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals })
    const entries = Object.entries(declared).map(([name, { read }]) => {
      subject = `--${name}: `
      return [name, read([values[name] ?? []].flat().map(String))]
    })
    return { flags: Object.fromEntries(entries), operands: positionals }
  } catch (error) {
    throw new UsageError(`${subject}${(error as Error).message}`)
  }
}

export function describeFlags(declared: Flags): string {
  return describeList(Object.entries(declared).map(([name, flag]) => [`--${name} ${flag.operand}`, flag.help]))
}

/** Lays out terms and their explanations in two columns. */
export function describeList(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(...rows.map(([term]) => term.trim().length)) + 2
  return rows.map(([term, about]) => `  ${term.trim().padEnd(width)}${about}`).join('\n')
}
