/**
 * Runs the conformance cases of CEL with the compiler of filters. The cases are those of github.com/google/cel-spec
 * (Apache License 2.0), from the package `@bufbuild/cel-spec`.
 */
import { createRequire } from 'node:module'
import { RE2JS } from 're2js'
import { Compiler } from '#src/serde/filter/compiler.js'
import { FUNCTIONS } from '#src/serde/filter/functions.js'
import { ImpossibleTexts } from '#src/serde/filter/impossible-texts.js'
import { MACROS } from '#src/serde/filter/macros.js'
import { Duration, type Operand, Unknown } from '#src/serde/filter/operands.js'
import { FilterPatterns } from '#src/serde/filter/patterns.js'
import { Scope } from '#src/serde/filter/scope.js'
import { Syntax } from '#src/serde/filter/syntax.js'
import { unlessInvalid } from '#src/serde/formats/format.js'
import { ExactDecimal, Instant } from '#src/serde/formats/values.js'

/** `cel.expr.Value` in Protobuf's JSON. One property is set, or none of these for null. */
interface CelValue {
  readonly boolValue?: boolean
  readonly int64Value?: string
  readonly uint64Value?: string
  readonly doubleValue?: number | string
  readonly stringValue?: string
  readonly bytesValue?: string
  readonly typeValue?: string
  readonly listValue?: { readonly values?: readonly CelValue[] }
  readonly mapValue?: { readonly entries?: readonly { readonly key: CelValue; readonly value: CelValue }[] }
  readonly objectValue?: { readonly '@type': string; readonly value: string }
}

export interface CelCase {
  /** FILE/SECTION/CASE */
  readonly name: string
  readonly expr: string
  readonly container?: string
  readonly checkOnly?: boolean
  readonly bindings?: Readonly<Record<string, { readonly value: CelValue }>>
  readonly value?: CelValue
  readonly typedResult?: { readonly result: CelValue }
  readonly evalError?: object
}

interface CelSuite {
  readonly name: string
  readonly suites?: readonly CelSuite[]
  readonly tests?: readonly { readonly original: CelCase }[]
}

const STRING = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/gs
const KNOWN_CALLS = ['has', 'matches', 'in', ...FUNCTIONS.keys(), ...MACROS.keys()]

export function loadCases(): CelCase[] {
  const list = ({ name, suites = [], tests = [] }: CelSuite): CelCase[] =>
    [...suites.flatMap(list), ...tests.map(test => test.original)].map(one => ({ ...one, name: `${name}/${one.name}` }))
  return createRequire(import.meta.url)('@bufbuild/cel-spec/testdata/conformance.js').tests.suites.flatMap(list)
}

/** Names the part of CEL that a case needs and filters lack. It reads only the case, so it cannot hide a failure. */
export function findMissingFeature(one: CelCase): string | undefined {
  const code = one.expr.replace(STRING, '""')
  const isMessage = /\w(?<!\bin)\s*\{/.test(code) || /TestAllTypes|GlobalEnum/.test(JSON.stringify(one))
  const hasObject = /"@type":"[^"]*(?<!Timestamp|Duration)"/.test(JSON.stringify(one.bindings ?? {}))
  if (isMessage || hasObject) return 'messages'
  if (one.checkOnly) return 'type checker'
  if (one.container || Object.keys(one.bindings ?? {}).some(name => name.includes('.'))) return 'namespaces'
  if (one.name.startsWith('optionals/')) return 'optional values'
  const isKnown = [...code.matchAll(/(\w+)\s*\(/g)].every(([, name]) => KNOWN_CALLS.includes(name!))
  return isKnown && !one.name.startsWith('macros2/') ? undefined : 'other functions'
}

/** Returns the result that CEL prescribes, in the notation of `actualResult`. */
export function expectedResult({ evalError, value, typedResult }: CelCase): string {
  return evalError ? 'error' : printCelValue(value ?? typedResult?.result ?? { boolValue: true })
}

/** Evaluates a case, and returns the result as a literal, or 'error'. Literals replace the variables of the case. */
export function actualResult({ expr, bindings = {} }: CelCase): string {
  const source = expr.replace(new RegExp(`${STRING.source}|\\.?\\w+`, 'gs'), token =>
    Object.hasOwn(bindings, token) && !/^(true|false|null)$/.test(token)
      ? `(${printCelValue(bindings[token]!.value)})`
      : token,
  )
  const result = unlessInvalid(() => {
    const syntax = new Syntax(source)
    const compiler = new Compiler(syntax, new Scope(), new FilterPatterns(RE2JS), new ImpossibleTexts(syntax))
    return compiler.expression(syntax.root)()
  })
  return result === undefined || result instanceof Unknown ? 'error' : printOperand(result)
}

/** Prints a literal. In filters, numbers have one type, and types and keys are texts, so they are printed that way. */
function printCelValue(value: CelValue): string {
  const { listValue, mapValue, objectValue, bytesValue, doubleValue } = value
  if (listValue) return `[${(listValue.values ?? []).map(printCelValue).join(', ')}]`
  if (mapValue) {
    const entries = mapValue.entries ?? []
    return printMap(entries.map(({ key, value }) => [key.stringValue ?? printCelValue(key), printCelValue(value)]))
  }
  if (objectValue) return `${objectValue['@type'].split('.').at(-1)!.toLowerCase()}("${objectValue.value}")`
  if (bytesValue !== undefined) return printOperand(Buffer.from(bytesValue, 'base64'))
  if (doubleValue !== undefined) return printOperand(Number(doubleValue))
  const other = value.stringValue ?? value.typeValue ?? value.boolValue ?? null
  return value.int64Value ?? value.uint64Value ?? JSON.stringify(other)
}

function printOperand(operand: Operand): string {
  if (Array.isArray(operand)) return `[${operand.map(printOperand).join(', ')}]`
  if (operand instanceof Map) return printMap([...operand].map(([key, value]) => [key, printOperand(value)]))
  if (operand instanceof Uint8Array) return `b"${Buffer.from(operand).toString('hex').replace(/../g, '\\x$&')}"`
  if (operand instanceof Instant) return `timestamp(${operand.nanos}e-9)`
  if (operand instanceof Duration) return `duration("${operand.nanos}ns")`
  if (operand instanceof ExactDecimal) {
    // Print the nearest double, unless the number is too large or too small to have one.
    const exact = `${operand.unscaled}e${-operand.scale}`
    const nearest = Number(exact)
    return Number.isFinite(nearest) && (nearest !== 0 || operand.unscaled === 0n) ? String(nearest) : exact
  }
  return typeof operand === 'string' ? JSON.stringify(operand) : String(operand)
}

function printMap(entries: readonly (readonly [string, string])[]): string {
  const members = entries.map(([key, value]) => `${JSON.stringify(key)}: ${value}`)
  return `{${members.sort().join(', ')}}`
}
