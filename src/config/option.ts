import { formatDouble } from './java-text.js'

/** The types of option values, with Kafka's names. */
export type OptionType = 'BOOLEAN' | 'STRING' | 'INT' | 'SHORT' | 'LONG' | 'DOUBLE' | 'LIST' | 'CLASS' | 'PASSWORD'

/** The kind of resource to which an option belongs. */
export type OptionScope = 'broker' | 'topic' | 'group' | 'client-metrics'

/** How a broker option can change while the broker runs. A cluster-wide option can also be set for one broker. */
export type DynamicMode = 'read-only' | 'per-broker' | 'cluster-wide'

/** A validation rule, which is checked after a value has been parsed to its type. */
export type OptionRule =
  | { readonly rule: 'range'; readonly min: number; readonly max: number | null }
  | { readonly rule: 'one-of'; readonly values: readonly string[]; readonly ignoreCase: boolean }
  | { readonly rule: 'non-empty' }
  | { readonly rule: 'list'; readonly of: readonly string[] | null; readonly mayBeEmpty: boolean }
  | { readonly rule: 'gzip-level' }
  | { readonly rule: 'throttled-replicas' }
  | { readonly rule: 'voters' }
  | { readonly rule: 'bootstrap-servers' }
  | { readonly rule: 'share-offset-reset' }

/** A parsed value. Integers are numbers, with Infinity for 2^63-1. Passwords and class names are strings. */
export type TypedValue = boolean | string | number | readonly string[] | null

/** The definition of an option. `T` is the type of its parsed value. */
export interface Option<T extends TypedValue> {
  readonly type: OptionType
  /** The default in the notation of DescribeConfigs; null if there is none. */
  readonly defaultText: string | null
  /** For a default that depends on the cluster: how the reference describes it. `defaultText` is then Kafka's. */
  readonly varyingDefault: string | null
  /** The option has no default and must be set. */
  readonly required: boolean
  readonly rule: OptionRule | null
  readonly mode: DynamicMode
  /** Whether the option is meant only for tests and experts. DescribeConfigs hides it unless it is set. */
  readonly internal: boolean
  /** The option can be set dynamically, but not in a properties file. */
  readonly dynamicOnly: boolean
  /**
   * For a broker option: all its names in different units, such as log.roll.ms and log.roll.hours, highest precedence
   * first. For a topic or group option: the broker option that supplies its default. May be empty.
   */
  readonly synonyms: readonly string[]
  /** Whether Ottla acts on the option. If it is only 'partly' supported, `note` describes the limits. */
  readonly effective: boolean | 'partly'
  readonly note: string | null
  /** One sentence for the reference page and for DescribeConfigs. */
  readonly doc: string
  /** Exists only so that TypeScript can infer the type of the value. It is never set. */
  readonly valueType?: T
}

export type AnyOption = Option<TypedValue>

/** The type of the parsed value of an option. */
export type ValueOfOption<O> = O extends Option<infer T> ? T : never

export interface OptionTable {
  readonly [name: string]: AnyOption
}

/** Pass this instead of a default to declare an option that must be set. */
export const REQUIRED = Symbol('required')

/** 2^63-1, which means "no limit" in LONG options. */
export const LONG_MAX_TEXT = '9223372036854775807'

/** A LONG as text. Infinity is 2^63-1. */
export function longText(value: number): string {
  return value === Number.POSITIVE_INFINITY ? LONG_MAX_TEXT : String(value)
}

interface Details {
  /** Whether Ottla acts on the option; true by default. A test checks that the code reads each such option. */
  readonly effective?: boolean | 'partly'
  readonly note?: string
  readonly varyingDefault?: string
  readonly rule?: OptionRule
  readonly mode?: DynamicMode
  readonly internal?: boolean
  readonly dynamicOnly?: boolean
  readonly synonyms?: readonly string[]
}

type Default<V> = V | null | typeof REQUIRED
type Value<D, V extends TypedValue> = D extends null ? V | null : V

function option<T extends TypedValue>(
  type: OptionType,
  byDefault: Default<string | number | boolean>,
  doc: string,
  details: Details,
): Option<T> {
  return {
    type,
    defaultText: byDefault === null || byDefault === REQUIRED ? null : defaultText(type, byDefault),
    varyingDefault: details.varyingDefault ?? null,
    required: byDefault === REQUIRED,
    rule: details.rule ?? null,
    mode: details.mode ?? 'read-only',
    internal: details.internal ?? false,
    dynamicOnly: details.dynamicOnly ?? false,
    synonyms: details.synonyms ?? [],
    effective: details.effective ?? true,
    note: details.note ?? null,
    doc,
  }
}

function defaultText(type: OptionType, value: string | number | boolean): string {
  if (typeof value !== 'number') return String(value)
  return type === 'DOUBLE' ? formatDouble(value) : longText(value)
}

/** Creates a helper such as `int` or `list`, which declares options. `Given` is the type of their defaults. */
function declarer<Given extends string | number | boolean, Parsed extends TypedValue = Given>(type: OptionType) {
  return <D extends Default<Given>>(byDefault: D, doc: string, details: Details = {}): Option<Value<D, Parsed>> =>
    option(type, byDefault, doc, details)
}

export const boolean = declarer<boolean>('BOOLEAN')
export const string = declarer<string>('STRING')
export const int = declarer<number>('INT')
export const short = declarer<number>('SHORT')
/** Declares a LONG option. A default of Infinity stands for 2^63-1. */
export const long = declarer<number>('LONG')
export const double = declarer<number>('DOUBLE')
/** Declares a LIST option. Its default is comma-separated text, as in a properties file. */
export const list = declarer<string, readonly string[]>('LIST')
export const className = declarer<string>('CLASS')

export function password(doc: string, details: Details = {}): Option<string | null> {
  return option('PASSWORD', null, doc, details)
}

export function atLeast(min: number): OptionRule {
  return { rule: 'range', min, max: null }
}

export function between(min: number, max: number): OptionRule {
  return { rule: 'range', min, max }
}

export function oneOf(values: readonly string[]): OptionRule {
  return { rule: 'one-of', values, ignoreCase: false }
}

export function oneOfIgnoringCase(values: readonly string[]): OptionRule {
  return { rule: 'one-of', values, ignoreCase: true }
}

/** A list without blank entries. Duplicates are removed. */
export const ANY_LIST: OptionRule = { rule: 'list', of: null, mayBeEmpty: true }

/** A list with at least one entry and no blank ones. Duplicates are removed. */
export const FILLED_LIST: OptionRule = { rule: 'list', of: null, mayBeEmpty: false }

export function listOf(values: readonly string[], mayBeEmpty: boolean): OptionRule {
  return { rule: 'list', of: values, mayBeEmpty }
}
