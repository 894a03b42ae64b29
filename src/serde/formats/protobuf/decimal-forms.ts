/** The JSON forms of decimals and money amounts: JSON numbers that keep every digit. */
import { numberOf, scaledInteger } from '../exact-values.js'
import { toDecimal } from '../java-numbers.js'
import { type Json, JsonNumber } from '../json-text.js'
import { decimalAsWritten, decimalText, readDecimal, twosComplement } from '../readable/decimals.js'
import { ExactDecimal } from '../values.js'
import type { JsonForm } from './forms.js'
import type { MessageInput } from './message-input.js'
import { messageWith } from './message-types.js'

const NANOS = 1_000_000_000n
const EXPECTED = 'expected a number such as 12.50'

/**
 * The JSON form of Confluent's Decimal. It is a plain number if the precision equals the number of digits, as
 * Confluent's serializers write it. Otherwise it is `{"value": 12.50, "precision": 10}`.
 */
const confluentDecimal: JsonForm = {
  shape: 'bytes uint32 int32',
  kind: 'decimal',
  example: '0.00',
  show({ values, unknown }, { output, isJson }) {
    const [bytes, precision = 0, scale = 0] = values as [Buffer?, number?, number?]
    if (unknown || bytes === undefined) return undefined
    const decimal = readDecimal({ bytes, at: bytes.length }, 0, scale)
    if (decimal === undefined) return undefined
    const number = output.decimal(decimal)
    if (!isJson) return number
    if (twosComplement(decimal.unscaled).length < bytes.length || isRounded(decimal, precision)) return undefined
    if (precision === digitsOf(decimal)) return number
    return output.map(new Map(Object.entries({ value: number, precision: output.integer(precision) })))
  },
  parse(json, type, input) {
    if (!(json instanceof Map)) {
      const decimal = asWritten(json, input)
      return messageWith(type, [twosComplement(decimal.unscaled), digitsOf(decimal), decimal.scale])
    }
    const value = json.get('value')
    if (!(value instanceof JsonNumber)) return undefined
    if (json.has('scale')) input.fail('the digits of a number tell its scale', 'scale')
    const decimal = input.at('value', () => asWritten(value, input))
    const message = input.members(type, without(json, 'value'))
    const precision = (message.values[1] ?? digitsOf(decimal)) as number
    if (isRounded(decimal, precision)) input.fail(`the number has more than ${precision} digits`, 'precision')
    return { ...message, values: [twosComplement(decimal.unscaled), precision, decimal.scale] }
  },
}

const googleDecimal: JsonForm = {
  shape: 'string',
  kind: 'decimal',
  example: '0.00',
  show({ values, unknown }, { output, isJson }) {
    const [text = ''] = values as [string?]
    const number = unknown ? undefined : numberOf(text)
    if (number === undefined) return undefined
    const { unscaled, scale } = toDecimal(number)
    const decimal = new ExactDecimal(unscaled, scale)
    // Text that is not in canonical form, such as "+1.5" or "1e-9", stays a string in JSON.
    return !isJson || (!/e/i.test(text) && decimalText(decimal) === text)
      ? output.decimal(decimal)
      : output.string(text)
  },
  parse(json, type, input) {
    if (json instanceof Map) return undefined
    const number = numberOf(json) ?? input.fail(EXPECTED)
    return messageWith(type, [typeof json === 'string' ? json : number.text])
  },
}

/** Shows Money as `{"currencyCode": "EUR", "amount": 12.50}` instead of `units` and `nanos`. */
const money: JsonForm = {
  shape: 'string int64 int32',
  kind: 'structure',
  example: '{"currencyCode":"EUR","amount":0.00}',
  show({ type, values, unknown }, display) {
    const [code, units = 0n, nanos = 0] = values as [string?, bigint?, number?]
    if (unknown || Math.abs(nanos) >= NANOS || Number(units) * nanos < 0) return undefined
    let scale = 9
    while (scale > 2 && nanos % 10 ** (10 - scale) === 0) scale--
    const amount = new ExactDecimal((units * NANOS + BigInt(nanos)) / 10n ** BigInt(9 - scale), scale)
    const members = new Map([[type.fields[0]!.jsonName, display.field(type.fields[0]!, code)]])
    return display.output.map(members.set('amount', display.output.decimal(amount)))
  },
  parse(json, type, input) {
    if (!(json instanceof Map) || !json.has('amount')) return undefined
    const number = numberOf(json.get('amount')!) ?? input.fail(EXPECTED, 'amount')
    const nanos = scaledInteger(number, 9, 28)
    if (nanos === undefined || BigInt.asIntN(64, nanos / NANOS) !== nanos / NANOS) {
      return input.fail('expected at most nine decimals, and units that fit into 64 bits', 'amount')
    }
    const message = input.members(type, without(json, 'amount'))
    if (message.values.length > 1) input.fail('expected either an amount, or units and nanos')
    return { ...message, values: [message.values[0], nanos / NANOS, Number(nanos % NANOS)] }
  },
}

export const DECIMAL_FORMS = {
  'confluent.type.Decimal': confluentDecimal,
  'google.type.Decimal': googleDecimal,
  'google.type.Money': money,
}

function asWritten(json: Json, input: MessageInput): ExactDecimal {
  const decimal = decimalAsWritten(numberOf(json) ?? input.fail(EXPECTED))
  return typeof decimal === 'string' ? input.fail(decimal) : decimal
}

function digitsOf({ unscaled }: ExactDecimal): number {
  return String(unscaled < 0n ? -unscaled : unscaled).length
}

/** Whether Java would round the decimal when reading it. A precision of 0 means unlimited. */
function isRounded(decimal: ExactDecimal, precision: number): boolean {
  return precision !== 0 && precision < digitsOf(decimal)
}

function without(json: ReadonlyMap<string, Json>, name: string): Json {
  return new Map([...json].filter(([key]) => key !== name))
}
