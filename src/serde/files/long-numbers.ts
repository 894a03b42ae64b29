/**
 * JavaScript, jq before 1.7 and many other tools read JSON numbers as doubles, and so silently change 64-bit ids. An
 * export repeats such numbers as strings, which lets an import detect the rounding.
 */

import { compact } from '../../base/json-scanner.js'
import { FormatError } from '../formats/format.js'

const MANY_DIGITS = /\d[\d.]{15}/
const NUMBER = /-?\d[\d.]*(e[+-]?\d+)?/gi

/** Finds the numbers in a JSON text that a double cannot hold without changing their digits. */
export function findLongNumbers(json: string): string[] {
  if (!MANY_DIGITS.test(json)) return []
  return [...findNumbers(json)].filter(text => MANY_DIGITS.test(text) && digitsOf(text) !== digitsOf(`${Number(text)}`))
}

/** Throws FormatError if one of the `exported` numbers appears in the JSON only in rounded form. */
export function refuseRoundedNumbers(json: string, exported: readonly string[]): void {
  const numbers = findNumbers(json)
  const doubles = new Set([...numbers].filter(text => findLongNumbers(text).length === 0).map(Number))
  if (exported.some(text => !numbers.has(text) && doubles.has(Number(text)))) {
    throw new FormatError(
      'a program such as jq 1.6 has rounded a long number. Restore it from this field, or remove the field if you ' +
        'meant to change the number',
    )
  }
}

function findNumbers(json: string): Set<string> {
  return new Set(compact(json, () => '""').match(NUMBER))
}

function digitsOf(number: string): string {
  const digits = number.replace(/e.*|[-.]/gi, '')
  let end = digits.length
  while (digits[end - 1] === '0') end--
  return digits.slice(0, end).replace(/^0+/, '')
}
